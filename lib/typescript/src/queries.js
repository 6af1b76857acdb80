// Runs single queries and statements. Each one waits for the calls that were made before it, and no call waits for a query.
/** @import { QueryOptions, Request } from './types.js' */
/** @import { CallQueue } from './calls.js' */
/** @import { Cluster } from './cluster.js' */
import { checkTimeout, Failover } from './cluster.js';
import { Connections } from './connections.js';
import { errorOf, Unavailable } from './errors.js';
import { isBrowser } from './http.js';
import { foreverMs, onAbort, onDeadline, wait } from './waiting.js';

const runningMax = 64;
// A browser has six connections to a member, and calls and probes need theirs.
const postedMax = isBrowser ? 4 : runningMax;

/** Lets a limited number of attempts run at a time, in the order of their arrival. */
class Semaphore {
  #free;
  /** @type {Set<() => void>} */
  #waiting = new Set();

  /** @param {number} count */
  constructor(count) {
    this.#free = count;
  }

  /**
   * @template T
   * @param {AbortSignal} signal
   * @param {() => Promise<T>} work
   */
  async run(signal, work) {
    if (this.#free > 0) --this.#free;
    else await this.#waitForTurn(signal);
    try {
      return await work();
    } finally {
      const [next] = this.#waiting;
      if (this.#waiting.delete(next)) next();
      else ++this.#free;
    }
  }

  /** @param {AbortSignal} signal */
  #waitForTurn(signal) {
    return new Promise((resolve, reject) => {
      const begin = () => resolve(undefined);
      this.#waiting.add(begin);
      onAbort(signal, () => this.#waiting.delete(begin) && reject(signal.reason));
    });
  }
}

export class Queries {
  #cluster;
  #calls;
  #connections;
  #onSockets = new Semaphore(runningMax);
  #overHttp = new Semaphore(postedMax);
  /** @type {Set<AbortController>} */
  #running = new Set();

  /**
   * @param {Cluster} cluster
   * @param {CallQueue} calls
   */
  constructor(cluster, calls) {
    this.#cluster = cluster;
    this.#calls = calls;
    // Compression pays for large results on a slow network, which is where browsers are.
    this.#connections = new Connections(cluster.members, cluster.timeoutMs, isBrowser);
  }

  /**
   * Returns the first answer with a result that a member gives.
   * @param {() => Request} requestOf is called after the earlier calls, whose index a session must see
   * @param {QueryOptions} options
   */
  async ask(requestOf, { consistency, timeoutMs, signal }) {
    const ms = checkTimeout(timeoutMs ?? this.#cluster.timeoutMs);
    signal?.throwIfAborted();
    const failover = new Failover(this.#cluster);
    const ending = new AbortController();
    let isQueued = consistency !== 'local';
    let startedAt = 0;
    const expire = () => ending.abort(isQueued
      ? new Unavailable(`the query has waited for ${ms / 1000} s, because an earlier call has no answer yet`, 'timeout')
      : failover.unavailable(ms));
    const cleanups = [
      onAbort(signal, () => ending.abort(signal?.reason)),
      onDeadline(ms, () => timeoutMs !== undefined ? 0 : isQueued ? this.#calls.answeredAt : startedAt, expire),
    ];
    this.#running.add(ending);
    try {
      if (isQueued && !this.#calls.isIdle) await wait(foreverMs, ending.signal, this.#calls.ended);
      isQueued = false;
      startedAt = this.#calls.answeredAt;
      return await this.#askInTurn(requestOf(), failover, this.#cluster.patienceMs(ms), ending.signal);
    } catch (failure) {
      throw ending.signal.aborted ? ending.signal.reason : failure;
    } finally {
      this.#running.delete(ending);
      for (const cleanup of cleanups) cleanup();
    }
  }

  /**
   * Fails all queries, and closes the connections.
   * @param {unknown} why
   */
  end(why) {
    for (const ending of this.#running) ending.abort(why);
    this.#connections.close();
  }

  /**
   * @param {Request} request
   * @param {Failover} failover
   * @param {number} patienceMs
   * @param {AbortSignal} signal
   */
  async #askInTurn(request, failover, patienceMs, signal) {
    const cluster = this.#cluster;
    for (;;) {
      signal.throwIfAborted();
      const usesSocket = cluster.usesSocket(failover.member, request);
      const answer = await (usesSocket ? this.#onSockets : this.#overHttp).run(signal, async () => {
        const token = await cluster.tokens.getPatiently(cluster.timeoutMs, signal);
        signal.throwIfAborted();
        // While this query has waited, others may have found a better member, or that this one takes no socket.
        const { member } = failover;
        if (usesSocket !== cluster.usesSocket(member, request)) return undefined;
        try {
          const answer = await this.#askMember(member, request, token, patienceMs, signal);
          if (answer.error !== undefined) throw errorOf(answer);
          cluster.preferred = member;
          return answer;
        } catch (failure) {
          if (!signal.aborted) await failover.recover(member, failure, token, signal);
          else if (signal.reason instanceof Unavailable) cluster.leave(member);
        }
      });
      if (!answer) continue;
      cluster.see(answer.index);
      return answer;
    }
  }

  /**
   * @param {string} member
   * @param {Request} request
   * @param {string | undefined} token
   * @param {number} patienceMs
   * @param {AbortSignal} signal
   */
  async #askMember(member, request, token, patienceMs, signal) {
    if (!this.#cluster.usesSocket(member, request)) return this.#connections.post(member, request, token, patienceMs, signal);
    const socket = this.#connections.socketTo(member, token);
    await socket.open(patienceMs, signal);
    return socket.ask(request, patienceMs, signal);
  }
}
