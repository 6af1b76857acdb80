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
 * The pause after all members have failed this often. It is random, so that clients do not return together.
 * @param {number} rounds
 */
export function backoffMs(rounds) {
  return 10 * 2 ** rounds * (1 + Math.random());
}
