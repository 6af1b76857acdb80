// Numbers the calls of a client, so that each one takes effect once without an id of its own (docs/http.md#sessions).
/** @import { Message } from './types.js' */

/** The numbers of the calls without an answer are less than this far apart. */
export const windowSize = 1024;
const useMs = 3_600_000;
/** After the last call of a session, a day is left to repeat it. */
const lifetimeMs = 25 * useMs;

/** @param {string} requestId */
export function isOfSession(requestId) {
  return /^flotilla\.[\da-f]{32}\.\d+$/.test(requestId);
}

/**
 * Whether the call has not run, because one before it has not.
 * @param {Message} answer
 */
export function isOutOfTurn(answer) {
  return answer.name === 'flotilla_out_of_turn';
}

/**
 * If the call has not run because the cluster refuses its session, this returns how far its clock seems to be ahead of ours.
 * @param {Message} answer
 */
export function clockOffsetIn({ name, data = [] }) {
  return name === 'flotilla_session_ended' ? 1000 * Number(data[0]) - lifetimeMs - Date.now() : undefined;
}

export class Session {
  lastNumber = 0;
  /** The lowest number whose outcome is unknown. The cluster must keep its result, so the session cannot go on for long. */
  keptFrom = Infinity;
  hasEnded = false;
  #prefix;
  #usedUntil = Date.now() + useMs;

  /** @param {number} clockOffsetMs */
  constructor(clockOffsetMs) {
    const expires = Math.max(Math.floor((Date.now() + clockOffsetMs + lifetimeMs) / 1000), 0);
    this.#prefix = `flotilla.${expires.toString(16).padStart(10, '0')}${crypto.getRandomValues(new Uint8Array(11)).toHex()}.`;
  }

  get takesCalls() {
    return !this.hasEnded && this.lastNumber + 1 - this.keptFrom < windowSize && Date.now() < this.#usedUntil;
  }

  /**
   * Once a call has overtaken one whose outcome is unknown, no late copy of that can run. So later calls may use another session.
   * @param {number} number
   */
  hasRun(number) {
    if (number > this.keptFrom) this.hasEnded = true;
  }

  /**
   * Returns the request id with which anybody can repeat a call.
   * @param {number} number
   */
  idOf(number) {
    return this.#prefix + number;
  }

  /**
   * Returns the request id with which its own client sends it.
   * @param {number} number
   * @param {number} first the lowest number without an answer
   * @param {number | undefined} after the highest lower one without an answer, or 0. It is undefined if the order does not matter.
   * @param {string | undefined} name the id that the caller has chosen
   */
  turnOf(number, first, after, name) {
    return `${this.#prefix}${number}.${Math.min(first, this.keptFrom)}${after === undefined ? '' : `.${after}`}${name === undefined ? '' : `/${name}`}`;
  }
}
