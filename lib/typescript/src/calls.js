// Sends the commands of a client in their order, and knows which of them may have run.
//
// Each call has a number in a session, and names the call before it that has no answer yet. The cluster runs it at most once, and
// only after that one. So a socket takes calls without waiting for answers. If one is refused for now, the client waits for the
// answers that are due, and then begins again with the first call that has none.
/** @import { CallOptions, Message, Request } from './types.js' */
/** @import { Cluster } from './cluster.js' */
/** @import { RequestSocket } from './request_socket.js' */
import { checkTimeout, Failover } from './cluster.js';
import { Connections } from './connections.js';
import { errorOf, FlotillaError, isOfMember, isOfToken, NoSocket, OutcomeUnknown, Unavailable } from './errors.js';
import { isBrowser, NotSent } from './http.js';
import { clockOffsetIn, isOutOfTurn, Session, windowSize } from './session.js';
import { afterPromises, onAbort, onDeadline } from './waiting.js';

// Only a command that has run ends with these codes, and a repeated request gets the same one. A member also uses
// invalid_argument to refuse a request, for example if it has an older program than the member before it.
const outcomes = ['command_failed', 'not_found', 'too_many_tables', 'already_applied'];
/** If a member is lost, this many calls can have an unknown outcome. */
const inFlightMax = 256;

/** An item of the list of calls that have no final answer. */
class Call {
  /** @type {Call | undefined} */
  previous;
  /** @type {Call | undefined} */
  next;
  /** @type {Session | undefined} is set when it is first sent */
  session;
  number = 0;
  /** How many attempts may have taken effect. */
  copies = 0;
  isInFlight = false;
  hasEnded = false;
  madeAt = performance.now();
  /** @type {(() => void)[] | undefined} */
  cleanups;
  /** @type {(() => void)[] | undefined} those that wait for it and for the calls before it */
  waiters;

  /**
   * @param {Request} request
   * @param {number | undefined} timeoutMs of its own
   * @param {{ resolve: (answer: Message) => void, reject: (error: unknown) => void }} caller
   */
  constructor(request, timeoutMs, caller) {
    this.request = request;
    this.timeoutMs = timeoutMs;
    this.caller = caller;
  }
}

export class CallQueue {
  /** When a call last got its answer. */
  answeredAt = 0;
  #cluster;
  #isOrdered;
  #connections;
  #failover;
  /** @type {Call | undefined} */
  #first;
  /** @type {Call | undefined} */
  #last;
  /** @type {Call | undefined} the first that this attempt has not sent */
  #unsent;
  /** @type {Session | undefined} */
  #session;
  /** @type {ReturnType<typeof setTimeout> | undefined} for all calls without a timeout of their own */
  #timer;
  /** @type {AbortController | undefined} is set while #run() runs */
  #attempt;
  /** @type {(() => void) | undefined} is set while a socket takes calls */
  #sendMore;

  /**
   * @param {Cluster} cluster
   * @param {boolean} [isOrdered] Otherwise, calls that are in flight together may take effect in any order.
   */
  constructor(cluster, isOrdered = true) {
    this.#cluster = cluster;
    this.#isOrdered = isOrdered;
    this.#connections = new Connections(cluster.members, cluster.timeoutMs, false);
    this.#failover = new Failover(cluster);
  }

  get isIdle() {
    return this.#first === undefined;
  }

  /**
   * Resolves when all calls that have been made so far have returned or thrown.
   * @returns {Promise<true>}
   */
  get ended() {
    return new Promise((resolve) => this.#afterEndOf(this.#last, () => resolve(true)));
  }

  /**
   * @param {Request} request
   * @param {CallOptions} options
   * @returns {Promise<Message>}
   */
  add(request, { timeoutMs, signal }) {
    if (timeoutMs !== undefined) checkTimeout(timeoutMs);
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const call = new Call(request, timeoutMs, { resolve, reject });
      call.previous = this.#last;
      this.#last = this.#last ? this.#last.next = call : this.#first = call;
      this.#unsent ??= call;
      if (signal) call.cleanups = [onAbort(signal, () => this.#giveUp(call, signal.reason))];
      if (timeoutMs === undefined) this.#timer ??= setTimeout(() => this.#checkDeadlines(), this.#cluster.timeoutMs);
      else (call.cleanups ??= []).push(onDeadline(timeoutMs, () => 0, () => this.#giveUp(call, this.#failover.unavailable(timeoutMs))));
      if (this.#attempt) this.#sendMore?.();
      else void this.#run();
    });
  }

  /**
   * Fails all calls, and closes the connections.
   * @param {unknown} why
   */
  end(why) {
    while (this.#first) this.#fail(this.#first, why);
    this.#attempt?.abort(why);
    this.#connections.close();
  }

  /**
   * @param {Call | undefined} call
   * @param {() => void} then
   */
  #afterEndOf(call, then) {
    if (!call) return then();
    (call.waiters ??= []).push(then);
  }

  /** @param {Call} call */
  #remove(call) {
    const { previous, next } = call;
    call.hasEnded = true;
    if (previous) previous.next = next;
    else this.#first = next;
    if (next) next.previous = previous;
    else this.#last = previous;
    if (this.#unsent === call) this.#unsent = next;
    call.cleanups?.forEach((cleanup) => cleanup());
    call.waiters?.forEach((waiter) => this.#afterEndOf(previous, waiter));
  }

  /**
   * @param {Call} call
   * @param {unknown} why
   */
  #fail(call, why) {
    const { request, session, number, copies } = call;
    this.#remove(call);
    if (copies === 0) return call.caller.reject(why);
    const isInSession = session !== undefined && request.requestId === undefined;
    if (isInSession) session.keptFrom = Math.min(session.keptFrom, number);
    call.caller.reject(new OutcomeUnknown(isInSession ? session.idOf(number) : request.requestId ?? '', why));
  }

  /**
   * @param {Call} call
   * @param {unknown} why
   */
  #giveUp(call, why) {
    this.#fail(call, why);
    if (!this.#first) this.#attempt?.abort(why);
  }

  /** The time of a call that has no timeout of its own begins again with each answer that the client gets. */
  #checkDeadlines() {
    const { timeoutMs } = this.#cluster;
    this.#timer = undefined;
    for (let call = this.#first; call && !this.#timer; call = call.next) {
      if (call.timeoutMs !== undefined) continue;
      const leftMs = Math.max(call.madeAt, this.answeredAt) + timeoutMs - performance.now();
      if (leftMs > 0) this.#timer = setTimeout(() => this.#checkDeadlines(), leftMs);
      else this.#giveUp(call, this.#failover.unavailable(timeoutMs));
    }
  }

  /**
   * Returns the request id for sending the call now, or undefined if it must wait for earlier ones.
   * @param {Call} call
   */
  #turnOf(call) {
    const first = this.#first ?? call;
    if (!call.session) {
      if (call === first && !this.#session?.takesCalls) this.#session = undefined;
      else if (call !== first && (first.session !== this.#session || !this.#session?.takesCalls)) return undefined;
      call.session = this.#session ??= new Session(this.#cluster.clockOffsetMs);
      call.number = ++call.session.lastNumber;
    }
    if (call.session !== first.session || call.number - first.number >= windowSize) return undefined;
    return call.session.turnOf(call.number, first.number, this.#isOrdered ? call.previous?.number ?? 0 : undefined, call.request.requestId);
  }

  /** @param {Call} call */
  #patienceMs(call) {
    return this.#cluster.patienceMs(call.timeoutMs ?? this.#cluster.timeoutMs);
  }

  async #run() {
    const { tokens, timeoutMs } = this.#cluster;
    this.#failover = new Failover(this.#cluster);
    while (this.#first) {
      const { signal } = this.#attempt = new AbortController();
      try {
        const token = await tokens.getPatiently(timeoutMs, signal);
        const { member } = this.#failover;
        const first = this.#first;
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
    clearTimeout(this.#timer);
    this.#attempt = this.#timer = undefined;
  }

  /**
   * Sends calls until none is left that the socket can carry, or one is refused for now, and all have their answers.
   * @param {RequestSocket} socket
   * @param {Call} first
   * @param {string} member
   * @param {AbortSignal} signal
   */
  async #sendAll(socket, first, member, signal) {
    await socket.open(this.#patienceMs(first), signal);
    const forget = onAbort(signal, () => socket.close());
    /** @type {PromiseWithResolvers<void>} */
    const drained = Promise.withResolvers();
    let inFlight = 0;
    let isStalled = false;
    /** @type {unknown} */
    let refusal;

    /** @type {(call: Call, answer: Message) => void} */
    const hear = (call, answer) => {
      --inFlight;
      call.isInFlight = false;
      try {
        if (!this.#take(call, member, answer, false)) isStalled = true;
      } catch (failure) {
        isStalled = true;
        refusal ??= failure;
        if (answer.code === 'outcome_unknown') socket.close(failure);  // the other answers may take as long
      }
      // Calls that the callers of these answers make should find the socket still in use.
      if (inFlight === 0) afterPromises(sendMore);
      else if (this.#unsent) sendMore();
    };
    const sendMore = () => {
      for (let call = this.#unsent; call && !isStalled && inFlight < inFlightMax && socket.isOpen; call = this.#unsent = call.next) {
        const sent = call;
        const id = this.#cluster.usesSocket(member, call.request) ? this.#turnOf(call) : undefined;
        if (id === undefined) break;
        ++inFlight;
        ++call.copies;
        call.isInFlight = true;
        const fields = `${call.request.fields},"request_id":${call.request.requestId === undefined ? `"${id}"` : JSON.stringify(id)}`;
        socket.send(fields, { resolve: (answer) => hear(sent, answer), reject: drained.reject, needsLeader: true, patienceMs: this.#patienceMs(call) });
      }
      if (inFlight > 0) return;
      isStalled = true;
      drained.resolve();
    };
    this.#unsent = this.#first;
    this.#sendMore = sendMore;
    try {
      sendMore();
      await drained.promise;
    } catch (failure) {
      // A member that says why it closes the socket has run none of the calls that it has not answered.
      const hasNotRun = failure instanceof NoSocket || (failure instanceof FlotillaError && failure.code !== 'outcome_unknown');
      for (let call = this.#first; call; call = call.next) {
        if (call.isInFlight && hasNotRun) --call.copies;
        call.isInFlight = false;
      }
      throw failure;
    } finally {
      isStalled = true;
      this.#sendMore = undefined;
      forget();
    }
    if (refusal !== undefined) throw refusal;
  }

  /**
   * @param {Call} call the first one
   * @param {string} member
   * @param {string | undefined} token
   * @param {AbortSignal} signal
   */
  async #post(call, member, token, signal) {
    const request = call.request.endsSignIn ? call.request : { ...call.request, requestId: this.#turnOf(call) };
    ++call.copies;
    const answer = await this.#connections.post(member, request, token, this.#patienceMs(call), signal).catch((failure) => {
      if (failure instanceof NotSent) --call.copies;
      throw failure;
    });
    const hasSignedOut = request.endsSignIn && answer.error !== undefined && isOfToken(errorOf(answer));
    // A browser repeats a request by itself if a reused connection breaks, so this may answer only the second one.
    this.#take(call, member, hasSignedOut ? {} : answer, isBrowser);
  }

  /**
   * Ends the call if the answer is final. Otherwise, it returns false, or throws if another member or token is needed.
   * @param {Call} call
   * @param {string} member
   * @param {Message} answer
   * @param {boolean} mayBeRepeated
   */
  #take(call, member, answer, mayBeRepeated) {
    let error = answer.error === undefined ? undefined : errorOf(answer);
    if (error && (isOfMember(error) || isOfToken(error))) {
      if (error.code !== 'outcome_unknown' && !(mayBeRepeated && isOfMember(error))) --call.copies;
      throw error;
    }
    const offsetMs = error && clockOffsetIn(answer);
    if (offsetMs !== undefined && call.session) {
      this.#cluster.clockOffsetMs = offsetMs;
      call.session.hasEnded = true;
      if (call.copies > 1 && call.request.requestId === undefined) error = new FlotillaError('the cluster has forgotten the session of this client', 'timeout');
      else call.session = undefined;
    }
    if (error && (isOutOfTurn(answer) || (offsetMs !== undefined && !call.session))) {
      --call.copies;
      return false;
    }
    this.answeredAt = performance.now();
    if (this.#failover.hasFailed) this.#failover = new Failover(this.#cluster);
    this.#cluster.preferred = member;
    if (!error) this.#cluster.see(answer.index);
    if (call.hasEnded) return true;
    if (error) {
      if (error.code !== 'outcome_unknown') call.copies = outcomes.includes(error.code) ? 0 : call.copies - 1;
      this.#fail(call, error);
    } else {
      this.#remove(call);
      call.session?.hasRun(call.number);
      call.caller.resolve(answer);
    }
    return true;
  }
}
