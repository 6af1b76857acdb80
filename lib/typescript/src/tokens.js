/** @import { ClientOptions } from './types.js' */
import { signedOut, Unavailable } from './errors.js';
import { headerValue } from './http.js';
import { wait } from './waiting.js';

/** @param {unknown} token one from a file ends with a line break */
const checked = (token) => headerValue('a token', typeof token === 'string' ? token.trimEnd() : token);

/**
 * Returns the issuer and the user of a sign-in (src/client/token_text.hpp), and undefined for any other token.
 * @param {string} token
 */
const userOf = (token) => /^flt_([^~]+~[0-9a-f]+)~/.exec(token)?.[1];

export class TokenIsLate extends Unavailable {
  constructor() {
    super('the function `token` has not returned in time', 'timeout');
  }
}

/**
 * The token of a client. All calls and live queries share one renewal.
 *
 * Invariant: after its first sign-in, a client uses only sign-ins of the same user. Otherwise, a call that one user has made could
 * be repeated as the next one, and live queries would show another user's rows.
 */
export class Tokens {
  #source;
  /** @type {string | undefined} */
  #token;
  /** @type {Promise<string> | undefined} */
  #renewal;
  #renewalBegan = 0;
  /** @type {string | undefined} */
  #user;

  /** @param {ClientOptions['token']} source */
  constructor(source) {
    this.exist = source !== undefined;
    if (typeof source === 'function') {
      this.#source = async () => {
        const answer = await source();
        if (answer === null) throw signedOut();
        const token = checked(answer);
        this.#user ??= userOf(token);
        if (userOf(token) !== this.#user) throw signedOut('the user is signed out, and a token of another user needs a new client');
        return token;
      };
    } else if (this.exist) {
      this.#token = checked(source);
    }
  }

  /** Whether the application's function is running. */
  get isAwaited() {
    return this.#renewal !== undefined;
  }

  /**
   * Throws what the function has thrown, the signal's reason, or Unavailable after `ms`.
   * @param {number} ms
   * @param {AbortSignal} signal
   */
  async get(ms, signal) {
    if (this.#token !== undefined || !this.#source) return this.#token;
    const token = await wait(ms, signal, this.#renew(this.#source, ms));
    signal.throwIfAborted();
    if (token === undefined) throw new TokenIsLate();
    return token;
  }

  /**
   * Works like get(), but calls the function again each time that it has not returned after `ms`.
   * @param {number} ms
   * @param {AbortSignal} signal
   */
  async getPatiently(ms, signal) {
    for (;;) {
      try {
        return await this.get(ms, signal);
      } catch (failure) {
        if (!(failure instanceof TokenIsLate) || signal.aborted) throw failure;
      }
    }
  }

  /**
   * Joins the renewal that is under way, unless that has used up half of `ms` and may hang.
   * @param {() => Promise<string>} source
   * @param {number} ms
   */
  #renew(source, ms) {
    if (this.#renewal && performance.now() - this.#renewalBegan < ms / 2) return this.#renewal;
    this.#renewalBegan = performance.now();
    const renewal = this.#renewal = source().then((token) => this.#token ??= token).finally(() => {
      if (this.#renewal === renewal) this.#renewal = undefined;
    });
    return renewal;
  }

  /**
   * Returns whether get() may have another one.
   * @param {string | undefined} refused
   */
  discard(refused) {
    if (this.#source && this.#token === refused) this.#token = undefined;
    return this.#source !== undefined;
  }
}
