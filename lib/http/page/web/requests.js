// Requests to the member that has served the page.
import { parseExactly } from './json.js';

export const answerMs = 10e3; // for a request that needs no leader
const overdueMs = 3e3;

export class Refusal extends Error {
  /// `isFinal` says that a command has failed for good, so that no earlier attempt has taken effect either.
  constructor(status, message, isFinal = false) {
    super(message);
    Object.assign(this, { status, isFinal });
  }
}

// Returns a successful response.
async function send(path, request = {}) {
  const answer = await fetch(path, { cache: 'no-store', ...request }).catch(() => {
    throw new Error('This member does not answer.');
  });
  if (answer.ok) return answer;
  const { error = `This member answers with the status ${answer.status}.` } = await answer.json().catch(() => ({}));
  const refusal = new Refusal(answer.status, typeof error === 'string' ? error : JSON.stringify(error), answer.headers.has('Flotilla-Index'));
  if (answer.status === 401) dispatchEvent(new CustomEvent('denied', { detail: refusal }));
  throw refusal;
}

export const ask = async (path, request) => (await send(path, request)).json();
export const askExactly = async (path, request) => parseExactly(await (await send(path, request)).text());

export function pathOf(kind, name) {
  if (name === '.' || name === '..')
    throw new Refusal(400, `A browser cannot ask for the name “${name}”. Use the command line.`);
  return `/${kind}/${encodeURIComponent(name)}`;
}

// Calls `hear` with the name and the data of each server-sent event, and with 'lost' before it reconnects. Unlike an
// EventSource, it can POST, throws the reason if the member refuses the request, and leaves a stream whose heartbeat
// is overdue.
export async function follow(path, { heartbeatMs, ...request }, hear) {
  const headers = {};
  while (!request.signal.aborted) {
    const silence = new AbortController();
    const within = (ms, promise) => {
      const timer = setTimeout(() => silence.abort(), Math.min(ms, 2 ** 31 - 1));
      return promise.finally(() => clearTimeout(timer));
    };
    const signal = AbortSignal.any([request.signal, silence.signal]);
    const answer = await within(answerMs, send(path, { ...request, headers, signal })).catch((error) => {
      if (error.status < 500) throw error;
    });
    const reader = answer?.body.pipeThrough(new TextDecoderStream()).getReader();
    const read = () => reader && within(heartbeatMs + overdueMs, reader.read()).catch(() => null);
    for (let rest = '', piece; (piece = await read())?.value !== undefined;) {
      const events = (rest + piece.value).split('\n\n');
      rest = events.pop();
      for (const event of events) {
        const field = (name) =>
          event
            .split('\n')
            .find((line) => line.startsWith(`${name}: `))
            ?.slice(name.length + 2);
        if (field('id')) headers['Last-Event-ID'] = field('id');
        if (field('event') && !request.signal.aborted) hear(field('event'), field('data'));
      }
    }
    if (!request.signal.aborted) hear('lost');
    await new Promise((again) => setTimeout(again, 1000));
  }
}
