/** The longest time that a timer takes. */
export const foreverMs = 2 ** 31 - 1;

/**
 * Returns the result of `work`, or undefined once the time has passed or the signal has fired. It leaves no timer behind.
 * @template T
 * @param {number} ms
 * @param {AbortSignal} signal
 * @param {Promise<T>} [work]
 * @returns {Promise<T | undefined>}
 */
export function wait(ms, signal, work) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(end, signal.aborted ? 0 : Math.max(ms, 0));
    function end() {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve(undefined);
    }
    signal.addEventListener('abort', end);
    work?.then(resolve, reject).finally(end);
  });
}

/**
 * Calls the handler once the promises that are settled now have had their turns, also if they lead to further ones. A browser
 * has no such moment that is free of delay, so there it waits for only a few turns.
 * @type {(handler: () => void) => void}
 */
export const afterPromises = (handler) => {
  const { process } = /** @type {{ process?: { nextTick?(handler: () => void): void } }} */ (globalThis);
  let turnsLeft = 16;
  const turn = () => process?.nextTick ? process.nextTick(handler) : --turnsLeft > 0 ? queueMicrotask(turn) : handler();
  queueMicrotask(turn);
};

/**
 * The pause after all members have failed this often. It is random, so that clients do not return together.
 * @param {number} rounds
 */
export function backoffMs(rounds) {
  return 10 * 2 ** rounds * (1 + Math.random());
}

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const abortHandlers = new WeakMap();

/**
 * Calls the handler when the signal fires, or at once if it has. Returns a function that cancels this. All handlers share one
 * listener, because Node.js warns of a signal with more than ten.
 * @param {AbortSignal | undefined} signal
 * @param {() => void} handler
 * @returns {() => void}
 */
export function onAbort(signal, handler) {
  if (signal?.aborted) handler();
  if (!signal || signal.aborted) return () => {};
  const handlers = abortHandlers.get(signal) ?? new Set();
  if (!abortHandlers.has(signal)) signal.addEventListener('abort', () => handlers.forEach((one) => one()));
  abortHandlers.set(signal, handlers.add(handler));
  return () => handlers.delete(handler);
}

/**
 * Calls the handler after `ms`. Returns a function that cancels this.
 * @param {number} ms
 * @param {() => number} restartedAt returns a later time from which `ms` count, if there is one
 * @param {() => void} handler
 */
export function onDeadline(ms, restartedAt, handler) {
  let timer = setTimeout(function check() {
    const since = restartedAt();
    const leftMs = since > 0 ? since + ms - performance.now() : 0;
    if (leftMs > 0) timer = setTimeout(check, leftMs);
    else handler();
  }, ms);
  return () => clearTimeout(timer);
}

/** Learns for how long a member can be silent, although it works. The network may be slow, and no other member better. */
export class Patience {
  #maxMs;
  #learnedMs = 0;
  #longestMs = 0;  // of the silences that have ended, since the last success

  /** @param {number} maxMs */
  constructor(maxMs) {
    this.#maxMs = maxMs;
  }

  /** @param {number} minMs */
  ms(minMs) {
    return Math.max(minMs, Math.min(this.#learnedMs, this.#maxMs));
  }

  /** @param {number} ms for which the client has waited in vain */
  hasExpired(ms) {
    this.#learnedMs = 2 * ms;
  }

  /** @param {number} ms after which something has arrived */
  hasWaited(ms) {
    this.#longestMs = Math.max(this.#longestMs, ms);
  }

  /** Keeps only as much patience as this success has needed. */
  hasSucceeded() {
    this.#learnedMs = 2 * this.#longestMs;
    this.#longestMs = 0;
  }
}
