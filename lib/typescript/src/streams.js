// Live queries as server-sent events, with one connection for each. Unlike the WebSocket, they need no token.
/** @import { Message, OpenChannel, Question } from './types.js' */
import { errorOf, isOfToken, Silent } from './errors.js';
import { messageIn, post, readAnswer } from './http.js';
import { backoffMs, wait } from './waiting.js';

const heartbeatGapMs = 2000;
const silenceMaxMs = 5000;

/** @param {Message} message */
const isHeartbeat = ({ index, error }) => index === undefined && error === undefined;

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
  // Behind a proxy, each stream may have another member, so only its own heartbeats say whether it is current.
  /** @type {Map<number, string | undefined>} */
  const problems = new Map();
  let hasAnswered = false;
  const timer = setInterval(() => hasAnswered && hear({ stale: [...problems.values()].find(Boolean) }), heartbeatGapMs);

  /**
   * Returns if the member is silent or stale before its first result.
   * @param {number} id
   * @param {Question} question
   * @param {number} patience
   * @param {AbortSignal} signal
   */
  async function listen(id, question, patience, signal) {
    const request = { ...question, parameters: { ...question.parameters, watch: 'true' } };
    const response = await wait(patience, signal, post(member, request, token, signal));
    if (!response) return;
    hasAnswered = true;
    let hasBegun = false;
    for await (const message of response.ok && response.body ? eventsIn(response.body, signal) : [await readAnswer(response)]) {
      if (signal.aborted) return;
      if (isHeartbeat(message)) {
        problems.set(id, message.stale);
        if (message.stale !== undefined && !hasBegun) return;
      } else {
        if (message.error !== undefined && isOfToken(errorOf(message))) throw errorOf(message);
        hasBegun = true;
        hear({ ...message, id, ended: !response.ok || message.status === 403 });
      }
    }
  }

  /**
   * A proxy may choose a better member next time. If all streams began again, some would always get the bad one.
   * @param {number} id
   * @param {Question} question
   * @param {AbortSignal} signal
   */
  async function follow(id, question, signal) {
    for (let attempts = 0; attempts < 10 && !signal.aborted; ++attempts) {
      const attempt = new AbortController();
      signal.onabort = () => attempt.abort();
      await listen(id, question, heartbeatGapMs + 500 * attempts, attempt.signal).finally(() => attempt.abort());
      await wait(backoffMs(Math.min(attempts, 7)), signal);
    }
    throw new Silent('it does not answer in time');
  }

  return {
    start(id, question) {
      const stream = new AbortController();
      streams.set(id, stream);
      follow(id, question, stream.signal).catch((failure) => stream.signal.aborted || fail(failure));
    },
    stop(id) {
      streams.get(id)?.abort();
      streams.delete(id);
      problems.delete(id);
    },
    close() {
      clearInterval(timer);
      for (const one of streams.values()) one.abort();
    },
  };
};
