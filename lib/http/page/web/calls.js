// One call of a command. All its attempts share a request id, and the tab keeps it across reloads until its outcome is known.
import { fieldOf } from './json.js';
import { ask, askExactly, pathOf } from './requests.js';
import { hexOf } from './values.js';

const patienceMs = 30e3;
const storageKey = (name) => `flotilla call ${name}`;

export function newCall(name, body, caller) {
  const id = `console-${Date.now()}-${hexOf(crypto.getRandomValues(new Uint8Array(12))).join('')}`;
  const call = { name, body, id, caller: caller.name, retryUntil: Date.now() + caller.request_memory_ms / 2 };
  sessionStorage.setItem(storageKey(name), JSON.stringify(call));
  return call;
}

export const unsettledCall = (name) => JSON.parse(sessionStorage.getItem(storageKey(name)));
export const forget = (call) => sessionStorage.removeItem(storageKey(call.name));

/// A request id protects only the same caller, and only while the cluster remembers it.
async function checkRetry(call, signal) {
  const { name } = await ask('/status/caller', { signal });
  if (name !== call.caller)
    throw new Error('Another token has sent this call, so a retry could run it twice. Sign in with that token.');
  if (Date.now() > call.retryUntil)
    throw new Error('The request id is too old, so a retry could run the command twice. Check the data.');
}

async function outcomeOf(call, isRetry) {
  const signal = AbortSignal.timeout(patienceMs);
  try {
    if (isRetry) await checkRetry(call, signal);
    const request = { method: 'POST', body: call.body, headers: { 'Idempotency-Key': call.id }, signal };
    return {
      state: 'done',
      result: fieldOf(await askExactly(pathOf('commands', call.name), request), 'result'),
    };
  } catch ({ status, message, isFinal }) {
    if (status === 410) return { state: 'done', message };
    // The refusal of a retry says nothing about earlier attempts, unless it is the command's own. After a broken connection,
    // browsers and proxies retry unasked, so even a first 503 can hide an attempt.
    return { state: isFinal || (status < 500 && !isRetry) ? 'failed' : 'unknown', message };
  }
}

/// Returns the `state`, which is `done`, `failed` or `unknown`, with a `result` or a `message`.
export async function attempt(call, isRetry) {
  const outcome = await outcomeOf(call, isRetry);
  if (outcome.state !== 'unknown') forget(call);
  return outcome;
}
