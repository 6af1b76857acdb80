// The WebSocket of /live: its first message, parts and patches, and why it could not be opened.
/** @import { Message, OpenChannel } from './types.js' */
import { errorOf, NoSocket, reasonOf } from './errors.js';
import { messageIn, NotSent, readAnswer, send, urlOf } from './http.js';
import { parse } from './json.js';
import { isObject } from './values.js';
import { afterPromises } from './waiting.js';

/** The most that a member takes, less the room for an id. */
const fieldsBytesMax = 65_500;
/** A list with more characters takes no further request, because each character may need three bytes. */
const listLengthMax = 21_000;

/**
 * @param {string} fields of a message
 * @param {number} [moreBytes] that are added to them
 */
export function fitsSocket(fields, moreBytes = 0) {
  const bytesMax = fieldsBytesMax - moreBytes;
  return 3 * fields.length <= bytesMax || new TextEncoder().encode(fields).length <= bytesMax;
}

/**
 * A WebSocket does not tell why it was refused, but a plain request does.
 * @param {string} member
 * @param {AbortSignal} signal
 */
export async function whyRefused(member, signal) {
  try {
    const { status, message } = errorOf(await readAnswer(await send(member, '/live', { signal, cache: 'no-store' })));
    if (status >= 500) return new NotSent(message);
    return new NoSocket(status === 401 || status === 404 ? 'it, or a proxy in front of it, does not serve /live' : message);
  } catch (failure) {
    return new NotSent(reasonOf(failure));
  }
}

/**
 * @typedef {object} Listener
 * @property {() => void} onOpen
 * @property {(text: string | undefined) => void} onText gets undefined for a part of a message that is not complete yet
 * @property {(why: unknown) => void} onEnd
 */

/** Calls nothing after close(). */
export class Socket {
  isOpen = false;
  #socket;
  #closing = new AbortController();
  #list = '';

  /**
   * @param {string} member
   * @param {{ token: string | undefined, protocol?: 2 }} hello
   * @param {Listener} listener
   * @param {boolean} [compresses]
   */
  constructor(member, hello, { onOpen, onText, onEnd }, compresses = true) {
    const { signal } = this.#closing;
    const socket = this.#socket = new WebSocket(`${urlOf(member).replace(/^http/i, 'ws')}/live${compresses ? '' : '?uncompressed'}`);
    let parts = '';
    socket.onopen = () => {
      if (signal.aborted) return;
      this.isOpen = true;
      socket.send(JSON.stringify(hello));
      onOpen();
    };
    socket.onmessage = ({ data }) => {
      if (signal.aborted) return;
      const text = String(data);
      if (text[0] !== '+' && text[0] !== '=') return onText(text);
      parts += text.slice(1);
      if (text[0] === '+') return onText(undefined);
      const whole = parts;
      parts = '';
      onText(whole);
    };
    socket.onerror = socket.onclose = async () => {
      socket.onerror = socket.onclose = () => {};
      if (signal.aborted) return;
      const why = this.isOpen ? new Error('the connection has ended') : await whyRefused(member, signal);
      if (!signal.aborted) onEnd(why);
    };
  }

  /**
   * Requires: isOpen.
   * @param {number} id
   * @param {string} fields
   */
  send(id, fields) {
    this.#socket.send(`{"id":${id},${fields}}`);
  }

  /**
   * Like send(), but the requests that the present task and its promises make leave in one message.
   * @param {number} id
   * @param {string} fields
   */
  sendSoon(id, fields) {
    if (this.#list.length + fields.length > listLengthMax) this.#flush();
    if (!this.#list) afterPromises(() => this.#flush());
    this.#list += `${this.#list ? ',' : ''}{"id":${id},${fields}}`;
  }

  #flush() {
    if (this.#list && this.isOpen) this.#socket.send(`[${this.#list}]`);
    this.#list = '';
  }

  close() {
    this.isOpen = false;
    this.#closing.abort();
    this.#socket.close();
  }
}

/**
 * Throws unless the text is a message.
 * @param {string} text
 */
export function socketMessageIn(text) {
  const message = messageIn(text);
  if (!message) throw new Error('its messages are not those of a member');
  return message;
}

/**
 * Does the same for a text that may be a list of messages.
 * @param {string} text
 * @returns {Message[]}
 */
export function socketMessagesIn(text) {
  const list = text.startsWith('[{') ? parse(text) : undefined;
  return Array.isArray(list) && list.every(isObject) ? list : [socketMessageIn(text)];
}

/**
 * @param {string} old the text of the last result
 * @param {NonNullable<Message['patch']>} patch
 */
function patched(old, patch) {
  const bytes = new TextEncoder().encode(old);
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  return patch.map((step) => typeof step === 'string' ? step : decoder.decode(bytes.subarray(...step))).join('');
}

/** @type {OpenChannel} */
export const openSocket = (member, token, hear, fail) => {
  /** @type {Map<number, { fields: string, lastResult: string }>} */
  const queries = new Map();

  /** @param {string} text */
  function read(text) {
    const message = socketMessageIn(text);
    const query = queries.get(message.id ?? -1);
    if (!query || message.error !== undefined) return message;
    query.lastResult = message.patch ? patched(query.lastResult, message.patch) : text;
    return message.patch ? socketMessageIn(query.lastResult) : message;
  }

  /** @type {Listener} */
  const listener = {
    onOpen: () => queries.forEach(({ fields }, id) => socket.send(id, fields)),
    onText(text) {
      try {
        hear(text === undefined ? undefined : read(text));
      } catch (failure) {
        fail(failure);
      }
    },
    onEnd: fail,
  };
  const socket = new Socket(member, { token, protocol: 2 }, listener);
  return {
    start(id, { fields }) {
      queries.set(id, { fields, lastResult: '' });
      if (socket.isOpen) socket.send(id, fields);
    },
    stop(id) {
      queries.delete(id);
      if (socket.isOpen) socket.send(id, '"stop":true');
    },
    close: () => socket.close(),
  };
};
