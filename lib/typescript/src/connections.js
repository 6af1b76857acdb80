// The connections on which either the calls or the queries of a client travel. Each kind has its own, because a large result
// holds up all that follows it on one connection.
/** @import { Request } from './types.js' */
import { Silent } from './errors.js';
import { post, problemOf, readAnswer } from './http.js';
import { needsLeader, RequestSocket } from './request_socket.js';
import { onAbort, Patience, wait } from './waiting.js';

export class Connections {
  /** @type {Map<string, RequestSocket>} */
  #sockets = new Map();
  /** @type {Set<RequestSocket>} also those with an earlier token, on which requests may still be answered */
  #all = new Set();
  #patience;
  #compresses;

  /**
   * @param {string[]} members
   * @param {number} timeoutMs
   * @param {boolean} compresses
   */
  constructor(members, timeoutMs, compresses) {
    this.#compresses = compresses;
    this.#patience = Object.fromEntries(members.map((member) => [member, new Patience(timeoutMs / 3)]));
  }

  /**
   * Returns a socket that may not be open yet.
   * @param {string} member
   * @param {string | undefined} token
   */
  socketTo(member, token) {
    const known = this.#sockets.get(member);
    if (known && !known.hasEnded && known.token === token) return known;
    for (const one of this.#all) if (one.hasEnded) this.#all.delete(one);
    const socket = new RequestSocket(member, token, this.#patience[member], this.#compresses);
    this.#sockets.set(member, socket);
    this.#all.add(socket);
    return socket;
  }

  /**
   * Sends a request over HTTP. There, a frozen member, a member without a leader and a slow query all look like silence. So
   * after each stretch of it, this probes the member, and waits on only if that succeeds.
   * @param {string} member
   * @param {Request} request
   * @param {string | undefined} token
   * @param {number} patienceMs
   * @param {AbortSignal} signal
   */
  async post(member, request, token, patienceMs, signal) {
    const patience = this.#patience[member];
    const halfMs = patience.ms(patienceMs) / 2;
    const connection = new AbortController();
    const forget = onAbort(signal, () => connection.abort());
    const answering = post(member, request, token, connection.signal).then(readAnswer);
    const probe = async () => {
      const begin = performance.now();
      const problem = await problemOf(member, needsLeader(request) ? '/readyz' : '/healthz', connection.signal);
      if (problem === undefined) patience.hasWaited(2 * (performance.now() - begin));
      return problem ?? true;
    };
    try {
      for (;;) {
        const answer = await wait(halfMs, signal, answering) ?? await wait(halfMs, signal, Promise.race([answering, probe()]));
        if (typeof answer === 'object') {
          patience.hasSucceeded();
          return answer;
        }
        signal.throwIfAborted();
        if (answer === true) continue;
        patience.hasExpired(2 * halfMs);
        throw new Silent(answer ?? 'it does not answer in time');
      }
    } finally {
      forget();
      connection.abort();
    }
  }

  close() {
    for (const socket of this.#all) socket.close();
  }
}
