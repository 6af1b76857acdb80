// What the calls, queries and live queries of a client know about the members.
/** @import { Request } from './types.js' */
/** @import { Tokens } from './tokens.js' */
import { FlotillaError, isOfMember, isOfToken, NoSocket, reasonOf, Unavailable } from './errors.js';
import { checkAddress } from './http.js';
import { fitsSocket } from './socket.js';
import { TokenIsLate } from './tokens.js';
import { backoffMs, wait } from './waiting.js';

// For how long a member that has taken no socket gets HTTP. The first time, it may just have been starting. Later, it may be upgraded.
const firstHttpMs = 2000;
const httpMs = 60_000;
const turnBytesMax = 128;

/** @param {number} ms */
export function checkTimeout(ms) {
  if (typeof ms === 'number' && ms > 0 && ms < 2 ** 31) return ms;
  throw new RangeError('a timeout is a number of milliseconds, above 0 and below 2^31');
}

/** It stays with the member that has answered last. */
export class Cluster {
  /** The newest log entry that this client has seen. */
  index = 0;
  /** How far the clock of the cluster is ahead of ours, if that has mattered. */
  clockOffsetMs = 0;
  /** @type {FlotillaError | undefined} */
  #closed;
  /** @type {Map<string, number>} until when a member gets its requests over HTTP */
  #httpUntil = new Map();

  /**
   * @param {string | readonly string[]} addresses
   * @param {Tokens} tokens
   * @param {number} timeoutMs
   */
  constructor(addresses, tokens, timeoutMs) {
    this.members = [...new Set([addresses].flat().join().match(/[^\s,]+/g))];
    if (this.members.length === 0) throw new TypeError('a client needs the address of at least one member');
    this.members.forEach(checkAddress);
    this.preferred = this.members[0];
    this.tokens = tokens;
    this.timeoutMs = checkTimeout(timeoutMs);
  }

  get hasSockets() {
    return this.tokens.exist;
  }

  /** Returns the error of all requests from now on. */
  close() {
    return this.#closed = new FlotillaError('this client is closed', 'closed');
  }

  checkOpen() {
    if (this.#closed) throw this.#closed;
  }

  see(index = 0) {
    if (index > this.index) this.index = index;
  }

  /**
   * Returns the member to try next.
   * @param {string} member
   */
  leave(member) {
    const next = this.members[(this.members.indexOf(member) + 1) % this.members.length];
    if (this.preferred === member) this.preferred = next;
    return next;
  }

  /**
   * @param {string} member
   * @param {Request} request
   */
  usesSocket(member, { fields, requestId = '' }) {
    return this.hasSockets && fields !== undefined && fitsSocket(fields, turnBytesMax + 2 * requestId.length) &&
      (this.#httpUntil.size === 0 || performance.now() >= (this.#httpUntil.get(member) ?? 0));
  }

  /** @param {string} member */
  fallBackToHttp(member) {
    const now = performance.now();
    const until = this.#httpUntil.get(member) ?? -Infinity;
    if (now >= until) this.#httpUntil.set(member, now + (now - until < httpMs ? httpMs : firstHttpMs));
  }

  /**
   * Returns for how long a member may be silent. That is more than the two seconds between its heartbeats, which go on during a
   * slow upload, unless no time would be left for the last member.
   * @param {number} timeoutMs
   */
  patienceMs(timeoutMs) {
    return Math.min(2500, 2 * timeoutMs / (3 * this.members.length));
  }
}

/** Tries the members in turn, and remembers why each one has failed. */
export class Failover {
  #cluster;
  /** @type {string | undefined} */
  #member;
  #failures = 0;
  #isRenewed = false;  // and no member has accepted the new token yet
  #code = 'timeout';
  /** @type {Map<string, string>} */
  #reasons = new Map();

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
  }

  get hasFailed() {
    return this.#member !== undefined;
  }

  get member() {
    return this.#member ?? this.#cluster.preferred;
  }

  /**
   * Prepares the next attempt. Throws the failure if no attempt can do better.
   * @param {string} member
   * @param {unknown} failure
   * @param {string | undefined} token
   * @param {AbortSignal} signal
   */
  async recover(member, failure, token, signal) {
    this.#member = member;
    if (failure instanceof NoSocket) return this.#cluster.fallBackToHttp(member);
    this.#reasons.set(member, reasonOf(failure));
    if (failure instanceof FlotillaError && failure.code !== 'outcome_unknown') this.#code = failure.code;
    this.#isRenewed = isOfToken(failure) && this.#cluster.tokens.discard(token) && !this.#isRenewed;
    if (this.#isRenewed) return;
    if (!isOfMember(failure)) throw failure;
    this.#member = this.#cluster.leave(member);
    const rounds = ++this.#failures / this.#cluster.members.length;
    if (Number.isInteger(rounds)) await wait(backoffMs(Math.min(rounds, 5)), signal);
  }

  /** @param {number} ms */
  unavailable(ms) {
    if (this.#cluster.tokens.isAwaited) return new TokenIsLate();
    const reasons = new Map([[this.member, 'it does not answer in time'], ...this.#reasons]);
    const text = [...reasons].map((pair) => pair.join(': ')).join('; ');
    return new Unavailable(`no member has served the call within ${Math.ceil(ms) / 1000} s (${text})`, this.#code);
  }
}
