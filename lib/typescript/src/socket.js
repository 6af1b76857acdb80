// Live queries on the WebSocket of /live.
/** @import { OpenChannel } from './types.js' */
import { errorOf } from './errors.js';
import { messageIn, readAnswer, send, urlOf } from './http.js';

/**
 * A WebSocket does not tell why it was refused, but a plain request does.
 * @param {string} member
 * @param {AbortSignal} signal
 */
async function whyRefused(member, signal) {
  const { status, message } = errorOf(await readAnswer(await send(member, '/live', { signal })));
  return new Error(status === 401 || status === 404 ? 'it has no /live, which needs Flotilla 1.2 or newer' : message);
}

/** @type {OpenChannel} */
export const openSocket = (member, token, hear, fail) => {
  const socket = new WebSocket(`${urlOf(member).replace(/^http/i, 'ws')}/live`);
  const closing = new AbortController();
  /** @type {string[] | undefined} */
  let unsent = [JSON.stringify({ token })];
  /** @param {string} text */
  const say = (text) => unsent ? unsent.push(text) : socket.send(text);

  socket.onopen = () => {
    unsent?.forEach((text) => socket.send(text));
    unsent = undefined;
  };
  socket.onmessage = ({ data }) => {
    const message = messageIn(data);
    if (message) hear(message);
    else fail(new Error('its messages are not those of a member'));
  };
  socket.onerror = socket.onclose = () => {
    socket.onerror = socket.onclose = null;
    if (unsent) whyRefused(member, closing.signal).then(fail, fail);
    else fail(new Error('the connection has ended'));
  };
  return {
    start: (id, { fields }) => say(`{"id":${id},${fields}}`),
    stop: (id) => say(`{"id":${id},"stop":true}`),
    close() {
      closing.abort();
      socket.close();
    },
  };
};
