// Sends the commands of a client in their order, and knows which of them may have run.
//
// Invariant: a member begins a call only after each earlier one has its final answer. Over HTTP, the client waits for that
// answer. On a socket it sends ahead, and the member runs one call at a time, and closes the socket in place of any answer
// that is not final. After a failure, the client begins again with the first call that has no answer. A member that it has left
// may still run its copies later, but it does so in the same order, and their request ids make them repetitions.
/** @import { CallOptions, Message, Request } from './types.js' */
/** @import { Cluster } from './cluster.js' */
/** @import { RequestSocket } from './request_socket.js' */
import { checkTimeout, Failover } from './cluster.js';
import { Connections } from './connections.js';
import { errorOf, FlotillaError, isOfMember, isOfToken, NoSocket, OutcomeUnknown, Unavailable } from './errors.js';
import { isBrowser, NotSent } from './http.js';
import { onAbort, onDeadline } from './waiting.js';

// Only a command that has run ends with these codes, and a repeated request gets the same one. A member also uses
// invalid_argument to refuse a request, for example if it has an older program than the member before it.
const outcomes = ['command_failed', 'not_found', 'too_many_tables', 'already_applied'];
/** If a member is lost, this many calls can have an unknown outcome. */
const unansweredMax = 256;

/**
 * @typedef {object} Call
 * @property {Request} request
 * @property {number} number counts the calls of this client
 * @property {number} patienceMs
 * @property {number} copies how many attempts may have taken effect
 * @property {{ resolve: (answer: Message) => void, reject: (error: unknown) => void } | undefined} caller while it waits
 * @property {number} guardsUpTo the newest call that had been made when the time of this one ran out
 * @property {(() => void)[]} cleanups
 */

export class CallQueue {
  /** When a call last got its answer. */
  answeredAt = 0;
  /** Resolves when all calls that have been made so far have returned or thrown. */
  ended = Promise.resolve(true);
  #cluster;
  #connections;
  #failover;
  #made = 0;
  /** @type {Call[]} all that have no final answer, oldest first */
  #calls = [];
  /**
   * The calls that have time left. One that was aborted stays here if it may have run, because it could otherwise take effect
   * after a later one.
   * @type {Set<Call>}
   */
  #active = new Set();
  /** @type {AbortController | undefined} is set while #run() runs */
  #attempt;
  /** @type {(() => void) | undefined} is set while a socket takes calls */
  #sendMore;

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
    this.#connections = new Connections(cluster.members, cluster.timeoutMs);
    this.#failover = new Failover(cluster);
  }

  /**
   * @param {Request} request
   * @param {CallOptions} options
   * @returns {Promise<Message>}
   */
  add(request, { timeoutMs, signal }) {
    const ms = checkTimeout(timeoutMs ?? this.#cluster.timeoutMs);
    signal?.throwIfAborted();
    const result = new Promise((resolve, reject) => {
      /** @type {Call} */
      const call = {
        request, number: ++this.#made, patienceMs: this.#cluster.patienceMs(ms), copies: 0, caller: { resolve, reject },
        guardsUpTo: 0, cleanups: [],
      };
      call.cleanups = [
        onAbort(signal, () => this.#abort(call, signal?.reason)),
        onDeadline(ms, () => timeoutMs === undefined ? this.answeredAt : 0, () => this.#expire(call, ms)),
      ];
      this.#calls.push(call);
      this.#active.add(call);
    });
    this.ended = Promise.allSettled([this.ended, result]).then(() => true);
    if (this.#attempt) this.#sendMore?.();
    else void this.#run();
    return result;
  }

  /**
   * Fails all calls, and closes the connections.
   * @param {unknown} why
   */
  end(why) {
    for (const call of this.#active) {
      this.#fail(call, why);
      this.#retire(call);
    }
    this.#attempt?.abort(why);
    this.#connections.close();
  }

  /**
   * @param {Call} call
   * @param {unknown} why
   */
  #fail(call, why) {
    call.caller?.reject(call.copies > 0 ? new OutcomeUnknown(call.request.requestId ?? '', why) : why);
    call.caller = undefined;
  }

  /** @param {Call} call */
  #retire(call) {
    this.#active.delete(call);
    for (const cleanup of call.cleanups) cleanup();
  }

  /**
   * @param {Call} call
   * @param {unknown} why
   */
  #abort(call, why) {
    this.#fail(call, why);
    if (call.copies === 0) this.#retire(call);
    if (this.#active.size === 0) this.#attempt?.abort(why);
  }

  /**
   * @param {Call} call
   * @param {number} ms
   */
  #expire(call, ms) {
    const why = this.#failover.unavailable(ms);
    this.#fail(call, why);
    this.#retire(call);
    call.guardsUpTo = this.#made;
    call.patienceMs = this.#cluster.patienceMs(this.#cluster.timeoutMs);
    if (this.#active.size === 0) this.#attempt?.abort(why);
  }

  /**
   * A call whose outcome is unknown is still repeated for the sake of the later ones that were made before anybody could know.
   * @param {Call} call
   */
  #needsAnswer(call) {
    if (call.copies === 0) return call.caller !== undefined;
    return this.#active.has(call) || [...this.#active].some(({ number }) => number > call.number && number <= call.guardsUpTo);
  }

  /**
   * Returns the call at this position, after dropping those there that need no answer any more.
   * @param {number} position
   * @returns {Call | undefined}
   */
  #callAt(position) {
    let end = position;
    while (end < this.#calls.length && !this.#needsAnswer(this.#calls[end])) this.#retire(this.#calls[end++]);
    this.#calls.splice(position, end - position);
    return this.#calls[position];
  }

  async #run() {
    const { tokens, timeoutMs } = this.#cluster;
    this.#failover = new Failover(this.#cluster);
    while (this.#callAt(0)) {
      const { signal } = this.#attempt = new AbortController();
      try {
        const token = await tokens.getPatiently(timeoutMs, signal);
        const { member } = this.#failover;
        const first = this.#callAt(0);
        if (!first || signal.aborted) continue;
        const sending = this.#cluster.usesSocket(member, first.request)
          ? this.#sendAll(this.#connections.socketTo(member, token), first, member, signal)
          : this.#post(first, member, token, signal);
        await sending.catch(async (failure) => {
          if (!signal.aborted) await this.#failover.recover(member, failure, token, signal);
          else if (signal.reason instanceof Unavailable) this.#cluster.leave(member);
        });
      } catch (failure) {
        // There is no token that a member accepts, so the later calls would fare no better.
        if (!signal.aborted) this.end(failure);
      }
    }
    this.#attempt = undefined;
  }

  /**
   * Sends calls until none is left that the socket can carry, and all have their answers.
   * @param {RequestSocket} socket
   * @param {Call} first
   * @param {string} member
   * @param {AbortSignal} signal
   */
  async #sendAll(socket, first, member, signal) {
    await socket.open(first.patienceMs, signal);
    /** @type {Promise<Message>[]} those of the first of #calls */
    const answers = [];
    const forget = onAbort(signal, () => socket.close());
    const sendMore = this.#sendMore = () => {
      while (socket.isOpen && answers.length < unansweredMax) {
        const call = this.#callAt(answers.length);
        if (!call || !this.#cluster.usesSocket(member, call.request)) return;
        ++call.copies;
        const answer = socket.ask(call.request, call.patienceMs);
        answer.catch(() => {});  // all fail together, and the first one reports it
        answers.push(answer);
      }
    };
    try {
      for (sendMore(); answers.length > 0; sendMore()) {
        const answer = await answers[0];
        answers.shift();
        this.#answer(member, answer);
      }
    } catch (failure) {
      // A member that says why it closes the socket has run none of these, except perhaps the first.
      if (failure instanceof FlotillaError || failure instanceof NoSocket) {
        const begin = failure instanceof FlotillaError && failure.code === 'outcome_unknown' ? 1 : 0;
        for (const call of this.#calls.slice(begin, answers.length)) --call.copies;
      }
      throw failure;
    } finally {
      this.#sendMore = undefined;
      forget();
    }
  }

  /**
   * @param {Call} call the first one
   * @param {string} member
   * @param {string | undefined} token
   * @param {AbortSignal} signal
   */
  async #post(call, member, token, signal) {
    ++call.copies;
    const answer = await this.#connections.post(member, call.request, token, call.patienceMs, signal).catch((failure) => {
      if (failure instanceof NotSent) --call.copies;
      throw failure;
    });
    const error = answer.error === undefined ? undefined : errorOf(answer);
    if (call.request.endsSignIn && isOfToken(error)) return this.#answer(member, {});
    if (!error || !(isOfMember(error) || isOfToken(error))) return this.#answer(member, answer);
    // A browser repeats a request by itself if a reused connection breaks, so this may answer only the second one.
    if (error.code !== 'outcome_unknown' && !(isBrowser && isOfMember(error))) --call.copies;
    throw error;
  }

  /**
   * Ends the first call with its final answer.
   * @param {string} member
   * @param {Message} answer
   */
  #answer(member, answer) {
    const [call] = this.#calls.splice(0, 1);
    this.answeredAt = performance.now();
    this.#failover = new Failover(this.#cluster);
    this.#cluster.preferred = member;
    this.#retire(call);
    if (answer.error === undefined) {
      this.#cluster.see(answer.index);
      return call.caller?.resolve(answer);
    }
    const error = errorOf(answer);
    if (error.code !== 'outcome_unknown') call.copies = outcomes.includes(error.code) ? 0 : call.copies - 1;
    this.#fail(call, error);
  }
}
