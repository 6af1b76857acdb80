// Sends the commits of a client side by side, so that they share the syncs of a member's disk. Transactions that run at the same
// time have no order anyway, because each may run again.
/** @import { CallOptions, Request } from './types.js' */
/** @import { Cluster } from './cluster.js' */
import { CallQueue } from './calls.js';
import { isBrowser } from './http.js';

// A browser has six connections to a member, and reads need theirs.
const queuesMax = isBrowser ? 2 : 64;

export class Commits {
  #cluster;
  #onSocket;
  /** @type {{ queue: CallQueue, waiting: number }[]} over HTTP, each has one commit in flight */
  #queues = [];

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
    this.#onSocket = new CallQueue(cluster, false);
  }

  /**
   * @param {Request} request
   * @param {CallOptions} options
   */
  async add(request, options) {
    if (this.#cluster.usesSocket(this.#cluster.preferred, request)) return this.#onSocket.add(request, options);
    if (this.#queues.length < queuesMax && this.#queues.every(({ waiting }) => waiting > 0)) {
      this.#queues.push({ queue: new CallQueue(this.#cluster, false), waiting: 0 });
    }
    const shortest = this.#queues.reduce((one, other) => other.waiting < one.waiting ? other : one);
    ++shortest.waiting;
    try {
      return await shortest.queue.add(request, options);
    } finally {
      --shortest.waiting;
    }
  }

  /** @param {unknown} why */
  end(why) {
    this.#onSocket.end(why);
    for (const { queue } of this.#queues) queue.end(why);
  }
}
