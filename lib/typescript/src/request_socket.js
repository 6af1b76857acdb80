// Calls or queries on a WebSocket. It judges its member by what arrives there.
/** @import { Message, Request } from './types.js' */
import { errorOf, isOfToken, NoSocket, Silent } from './errors.js';
import { isBrowser } from './http.js';
import { Socket, socketMessagesIn, whyRefused } from './socket.js';
import { onAbort, wait } from './waiting.js';

const silenceMinMs = 500;  // a member that works on a request sends something every 200 ms
// An open socket keeps Node.js from exiting.
const idleMs = isBrowser ? 60_000 : 1000;

/**
 * @typedef {object} Pending
 * @property {(answer: Message) => void} resolve
 * @property {(failure: unknown) => void} reject
 * @property {boolean} needsLeader
 * @property {number} patienceMs
 */

export class RequestSocket {
  #member;
  #socket;
  #patience;
  #ending = new AbortController();
  /** @type {Promise<true>} */
  #opening;
  /** @type {Promise<Error> | undefined} */
  #probe;
  #openers = 0;
  /** @type {Map<number, Pending>} */
  #pending = new Map();
  #lastId = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** The patience for which the timer was set, or Infinity if it closes an idle socket. */
  #timerMs = Infinity;
  #silentSince = 0;
  /** @type {string | undefined} why the member was not ready at its last heartbeat */
  #stale;

  /**
   * @param {string} member
   * @param {string | undefined} token
   * @param {import('./waiting.js').Patience} patience
   * @param {boolean} compresses
   */
  constructor(member, token, patience, compresses) {
    this.#member = member;
    this.token = token;
    this.#patience = patience;
    let onOpen = () => {};
    this.#opening = new Promise((resolve) => { onOpen = () => resolve(true); });
    this.#socket = new Socket(member, { token, protocol: 2 }, {
      onOpen,
      onText: (text) => this.#hear(text),
      onEnd: (why) => this.close(why),
    }, compresses);
  }

  get isOpen() {
    return this.#socket.isOpen;
  }

  get hasEnded() {
    return this.#ending.signal.aborted;
  }

  /**
   * Waits until the socket is open. No request has been sent if this throws.
   * @param {number} patienceMs
   * @param {AbortSignal} signal
   */
  async open(patienceMs, signal) {
    if (this.isOpen) return;
    const waiting = new AbortController();
    const forget = [signal, this.#ending.signal].map((one) => onAbort(one, () => waiting.abort(one.reason)));
    const halfMs = this.#patience.ms(Math.max(patienceMs, silenceMinMs)) / 2;
    ++this.#openers;
    try {
      if (await wait(halfMs, waiting.signal, this.#opening)) return;
      waiting.signal.throwIfAborted();
      // Some proxies pass plain requests, and never answer an upgrade.
      this.#probe ??= whyRefused(this.#member, this.#ending.signal);
      const refusal = await wait(halfMs, waiting.signal, Promise.race([this.#opening, this.#probe]));
      if (refusal instanceof NoSocket) await wait(2 * halfMs, waiting.signal, this.#opening);
      if (this.isOpen) return;
      waiting.signal.throwIfAborted();
      if (!refusal) this.#patience.hasExpired(2 * halfMs);
      this.close(refusal ?? new Silent('it does not answer in time'));
      throw this.#ending.signal.reason;
    } finally {
      --this.#openers;
      forget.forEach((one) => one());
      this.#setTimer();
    }
  }

  /**
   * Returns the member's answer, which may be an error. Throws if the socket ends first, or the signal fires. A
   * FlotillaError is then the cause that the member has given.
   * @param {Request} request
   * @param {number} patienceMs
   * @param {AbortSignal} [signal] stops a query
   * @returns {Promise<Message>}
   */
  ask(request, patienceMs, signal) {
    let forget = () => {};
    return new Promise((resolve, reject) => {
      this.#ending.signal.throwIfAborted();
      signal?.throwIfAborted();
      const id = this.send(String(request.fields), { resolve, reject, needsLeader: needsLeader(request), patienceMs });
      forget = onAbort(signal, () => {
        if (this.#pending.delete(id)) this.#socket.sendSoon(id, '"stop":true');
        if (this.#pending.size === 0) this.#setTimer();
        reject(signal?.reason);
      });
    }).finally(() => forget());
  }

  /**
   * Does the same without a promise, and returns the id of the request. Requires: isOpen.
   * @param {string} fields
   * @param {Pending} pending
   */
  send(fields, pending) {
    if (this.#pending.size === 0) this.#silentSince = performance.now();
    this.#pending.set(++this.#lastId, pending);
    this.#socket.sendSoon(this.#lastId, fields);
    if (pending.patienceMs < this.#timerMs) this.#setTimer();
    return this.#lastId;
  }

  /** @param {unknown} why is thrown by all requests that have no answer yet */
  close(why = new Error('the connection has ended')) {
    if (this.hasEnded) return;
    this.#ending.abort(why);
    clearTimeout(this.#timer);
    this.#socket.close();
    for (const { reject } of this.#pending.values()) reject(why);
    this.#pending.clear();
  }

  /** @param {string | undefined} text */
  #hear(text) {
    try {
      const messages = text === undefined ? [] : socketMessagesIn(text);
      const [first] = messages;
      if (first?.error !== undefined && first.id === undefined) throw this.#causeIn(first);
      this.#stale = first?.stale;
      // A member without a leader goes on sending heartbeats, but they are no progress.
      if (this.#stale !== undefined && [...this.#pending.values()].some((one) => one.needsLeader)) return;
      if (this.#pending.size > 0) this.#patience.hasWaited(performance.now() - this.#silentSince);
      this.#silentSince = performance.now();
      if (first?.id === undefined) return;
      this.#patience.hasSucceeded();
      for (const message of messages) {
        const pending = this.#pending.get(message.id ?? -1);
        this.#pending.delete(message.id ?? -1);
        pending?.resolve(message);
      }
      if (this.#pending.size === 0) this.#setTimer();
    } catch (failure) {
      this.close(failure);
    }
  }

  /** @param {Message} message */
  #causeIn(message) {
    const cause = errorOf(message);
    // Over HTTP, a member without a token of its own serves loopback clients, whatever they send in its place.
    const isForHttp = isOfToken(cause) && !this.token?.startsWith('flt_');
    return isForHttp && cause.code !== 'outcome_unknown' ? new NoSocket(cause.message) : cause;
  }

  /** @param {boolean} [isDue] the timer has fired, so it is time to judge the member */
  #setTimer(isDue = false) {
    clearTimeout(this.#timer);
    this.#timerMs = Infinity;
    if (this.hasEnded || (this.#pending.size === 0 && this.#openers > 0)) return;
    if (this.#pending.size === 0) {
      this.#timer = setTimeout(() => this.close(), idleMs);
      return;
    }
    const wantedMs = this.#timerMs = Math.min(...[...this.#pending.values()].map((one) => one.patienceMs));
    const ms = this.#patience.ms(Math.max(wantedMs, silenceMinMs));
    const leftMs = this.#silentSince + ms - performance.now();
    if (leftMs <= 0 && isDue) {
      this.#patience.hasExpired(ms);
      return this.close(new Silent(this.#stale ?? 'it does not answer in time'));
    }
    this.#timer = setTimeout(() => this.#setTimer(true), leftMs);
  }
}

/** @param {Request} request */
export function needsLeader(request) {
  return (request.parameters.consistency ?? 'linearizable') === 'linearizable';
}
