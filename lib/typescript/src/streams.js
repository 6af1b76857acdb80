// Live queries as server-sent events, with one connection for each. They need neither a token nor a WebSocket, which Node.js
// has only from version 22.
/** @import { OpenChannel, Question } from './types.js' */
import { errorOf, isOfToken, Silent } from './errors.js';
import { messageIn, post, problemOf, readAnswer } from './http.js';
import { wait } from './waiting.js';

const probeGapMs = 2000;
const silenceMaxMs = 30_000;  // a member sends something every ten seconds

/**
 * @param {ReadableStream<BufferSource>} body
 * @param {AbortSignal} signal
 */
async function* eventsIn(body, signal) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const piece = await wait(silenceMaxMs, signal, reader.read());
    if (!piece) throw new Silent('it has stopped sending');
    if (piece.done) throw new Error('the connection has ended');
    const lines = piece.value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines.filter((one) => one.startsWith('data: '))) {
      const message = messageIn(line.slice('data: '.length));
      if (!message) throw new Error('its events are not those of a member');
      yield message;
    }
  }
}

/** @type {OpenChannel} */
export const openStreams = (member, token, hear, fail) => {
  /** @type {Map<number, AbortController>} */
  const streams = new Map();
  const closing = new AbortController();

  /** These take the place of a socket's heartbeats. */
  async function probe() {
    for (;;) {
      await wait(probeGapMs, closing.signal);
      if (closing.signal.aborted) return;
      hear({ stale: await problemOf(member, '/readyz', AbortSignal.timeout(2 * probeGapMs)) });
    }
  }

  /**
   * @param {number} id
   * @param {Question} question
   * @param {AbortSignal} signal
   */
  async function follow(id, question, signal) {
    const response = await post(member, { ...question, parameters: { ...question.parameters, watch: 'true' } }, token, signal);
    const messages = response.ok && response.body ? eventsIn(response.body, signal) : [await readAnswer(response)];
    for await (const message of messages) {
      if (message.error !== undefined && isOfToken(errorOf(message))) throw errorOf(message);
      hear({ ...message, id, ended: !response.ok || message.status === 403 });
    }
  }

  probe().catch(fail);
  return {
    start(id, question) {
      const stream = new AbortController();
      streams.set(id, stream);
      follow(id, question, stream.signal).catch((failure) => stream.signal.aborted || fail(failure));
    },
    stop(id) {
      streams.get(id)?.abort();
      streams.delete(id);
    },
    close() {
      for (const one of [closing, ...streams.values()]) one.abort();
    },
  };
};
