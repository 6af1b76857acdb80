// Decides which member gets a request, when to try another one, and what is then known about a command.
/** @import { Request } from './types.js' */
/** @import { Tokens } from './tokens.js' */
import { errorOf, FlotillaError, isOfMember, isOfToken, OutcomeUnknown, reasonOf, Silent, Unavailable } from './errors.js';
import { checkAddress, isBrowser, NotSent, post, problemOf, readAnswer } from './http.js';
import { backoffMs, wait } from './waiting.js';

// Only a command that has run ends with these codes, and a repeated request gets the same one. A member also uses
// invalid_argument to refuse a request, for example if it has an older program than the member before it.
const outcomes = ['command_failed', 'not_found', 'too_many_tables', 'already_applied'];

/** @param {number} ms */
function checkTimeout(ms) {
  if (typeof ms === 'number' && ms > 0 && ms < 2 ** 31) return ms;
  throw new RangeError('a timeout is a number of milliseconds, above 0 and below 2^31');
}

/** The attempts of one call, up to its deadline. */
class Search {
  mayHaveRun = false;
  ending = new AbortController();
  #code = 'timeout';
  /** @type {Map<string, string>} */
  #reasons = new Map();

  /**
   * @param {number} ms
   * @param {string[]} members
   */
  constructor(ms, members) {
    this.ms = ms;
    this.deadline = performance.now() + ms;
    // A silent member costs twice the patience. There must be time left for the last member.
    this.patience = Object.fromEntries(members.map((member) => [member, Math.min(1000, ms / (3 * members.length))]));
  }

  get left() {
    return this.ending.signal.aborted ? 0 : this.deadline - performance.now();
  }

  /**
   * @template T
   * @param {number} ms
   * @param {Promise<T>} [work]
   */
  wait(ms, work) {
    return wait(Math.min(ms, this.left), this.ending.signal, work);
  }

  /**
   * @param {string} member
   * @param {unknown} failure
   */
  note(member, failure) {
    // An attempt that the deadline has cut short says little.
    if (this.left > 0 || !this.#reasons.has(member)) this.#reasons.set(member, reasonOf(failure));
    if (failure instanceof Silent) this.patience[member] *= 2;  // it may be slow, and the only one that works
    if (failure instanceof FlotillaError && failure.code !== 'outcome_unknown') this.#code = failure.code;
  }

  unavailable() {
    const reasons = [...this.#reasons].map((pair) => pair.join(': ')).join('; ');
    return new Unavailable(`no member has served the call within ${this.ms / 1000} s (${reasons})`, this.#code);
  }
}

/** It stays with the member that has answered last. */
export class Cluster {
  /** The newest log entry that this client has seen. */
  index = 0;
  #isClosed = false;
  /** @type {Set<Search>} */
  #searches = new Set();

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

  close() {
    this.#isClosed = true;
    for (const search of this.#searches) search.ending.abort();
  }

  checkOpen() {
    if (this.#isClosed) throw new FlotillaError('this client is closed', 'closed');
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
   * Returns the first result that a member gives.
   * @param {Request} request
   */
  async ask(request, timeoutMs = this.timeoutMs) {
    const search = new Search(checkTimeout(timeoutMs), this.members);
    this.#searches.add(search);
    try {
      return await this.#askInTurn(request, search);
    } catch (error) {
      if (request.requestId === undefined || !search.mayHaveRun) throw error;
      throw new OutcomeUnknown(request.requestId, error);
    } finally {
      this.#searches.delete(search);
    }
  }

  /**
   * @param {Request} request
   * @param {Search} search
   */
  async #askInTurn(request, search) {
    for (let member = this.preferred, failures = 0, isRenewed = false; ;) {
      this.checkOpen();
      if (search.left <= 0) throw search.unavailable();
      const token = await this.tokens.get(search.left, search.ending.signal).finally(() => this.checkOpen());
      try {
        const { result, index } = await attempt(member, request, token, search);
        this.preferred = member;
        this.see(index);
        return result;
      } catch (failure) {
        search.note(member, failure);
        isRenewed = isOfToken(failure) && this.tokens.discard(token) && !isRenewed;
        if (isRenewed) continue;
        if (!isOfMember(failure)) throw failure;
      }
      member = this.leave(member);
      const rounds = ++failures / this.members.length;
      if (Number.isInteger(rounds)) await search.wait(backoffMs(Math.min(rounds, 5)));
    }
  }
}

/**
 * @param {string} member
 * @param {Request} request
 * @param {string | undefined} token
 * @param {Search} search
 */
async function attempt(member, request, token, search) {
  const hadDoubt = search.mayHaveRun;
  search.mayHaveRun = true;
  const answer = await exchange(member, request, token, search).catch((failure) => {
    if (failure instanceof NotSent) search.mayHaveRun = hadDoubt;
    throw failure;
  });
  if (answer.error === undefined) return answer;
  const error = errorOf(answer);
  // A browser repeats a request by itself if a reused connection breaks, so this may answer only the second one.
  const hasDoubt = hadDoubt || error.code === 'outcome_unknown' || (isBrowser && isOfMember(error));
  search.mayHaveRun = hasDoubt && !outcomes.includes(error.code);
  throw error;
}

/**
 * A frozen member, a member without a leader and a slow query all look like silence. So after each stretch of it, this probes
 * the member, and waits on only if that succeeds.
 * @param {string} member
 * @param {Request} request
 * @param {string | undefined} token
 * @param {Search} search
 */
async function exchange(member, request, token, search) {
  const patience = search.patience[member];
  const needsLeader = (request.parameters.consistency ?? 'linearizable') === 'linearizable';
  const connection = new AbortController();
  const answering = post(member, request, token, connection.signal).then(readAnswer);
  const probe = async () => {
    const problem = await problemOf(member, needsLeader ? '/readyz' : '/healthz', connection.signal);
    if (problem !== undefined) throw new Silent(problem);
    return /** @type {const} */ ('passed');
  };
  try {
    for (;;) {
      const answer = await search.wait(patience, answering) ?? await search.wait(patience, Promise.race([answering, probe()]));
      if (typeof answer === 'object') return answer;
      if (answer === undefined || search.left <= 0) throw new Silent('it does not answer in time');
    }
  } finally {
    connection.abort();
  }
}
