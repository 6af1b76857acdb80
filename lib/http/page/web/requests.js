// Requests to the member that has served the page.
import { parseExactly } from './json.js';

export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

// Returns a successful response.
async function send(path, request = {}) {
  const answer = await fetch(path, { cache: 'no-store', ...request }).catch(() => {
    throw new Error('This member does not answer.');
  });
  if (answer.ok) return answer;
  const { error = `This member answers with the status ${answer.status}.` } = await answer.json().catch(() => ({}));
  const refusal = new Refusal(answer.status, typeof error === 'string' ? error : JSON.stringify(error));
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

// Calls `hear` with the name and the data of each server-sent event, and with 'lost' before it reconnects. Unlike an EventSource,
// it can POST, and throws the reason if the member refuses the request.
export async function follow(path, request, hear) {
  const headers = {};
  while (!request.signal?.aborted) {
    const answer = await send(path, { ...request, headers }).catch((error) => {
      if (error.status < 500) throw error;
    });
    const reader = answer?.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = '', piece; (piece = await reader?.read().catch(() => null))?.value !== undefined;) {
      const events = (rest + piece.value).split('\n\n');
      rest = events.pop();
      for (const event of events) {
        const field = (name) =>
          event
            .split('\n')
            .find((line) => line.startsWith(`${name}: `))
            ?.slice(name.length + 2);
        if (field('id')) headers['Last-Event-ID'] = field('id');
        if (field('event') && !request.signal?.aborted) hear(field('event'), field('data'));
      }
    }
    if (!request.signal?.aborted) hear('lost');
    await new Promise((again) => setTimeout(again, 1000));
  }
}
