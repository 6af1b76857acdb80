/** @import { ClientOptions } from './types.js' */
import { Unavailable } from './errors.js';
import { headerValue } from './http.js';
import { wait } from './waiting.js';

/** @param {unknown} token one from a file ends with a line break */
const checked = (token) => headerValue('a token', typeof token === 'string' ? token.trimEnd() : token);

/** The token of a client. All calls and live queries share one renewal. */
export class Tokens {
  #source;
  /** @type {string | undefined} */
  #token;
  /** @type {Promise<string> | undefined} */
  #renewal;

  /** @param {ClientOptions['token']} source */
  constructor(source) {
    this.exist = source !== undefined;
    if (typeof source === 'function') this.#source = async () => checked(await source());
    else if (this.exist) this.#token = checked(source);
  }

  /**
   * @param {number} ms
   * @param {AbortSignal} signal
   */
  async get(ms, signal) {
    if (this.#token !== undefined || !this.#source) return this.#token;
    const renewal = this.#renewal ??= this.#source();
    try {
      const token = await wait(ms, signal, renewal);
      if (token === undefined) throw new Unavailable('the function `token` has not returned in time', 'timeout');
      return this.#token = token;
    } finally {
      if (this.#renewal === renewal) this.#renewal = undefined;
    }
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
