// Single requests to one member.
/** @import { Message, Request } from './types.js' */
import { reasonOf } from './errors.js';
import { parse } from './json.js';
import { isObject } from './values.js';

/** Pages and their workers have an origin. */
export const isBrowser = typeof globalThis.origin === 'string';

/** The request has certainly not left this machine. */
export class NotSent extends Error {}

/** @param {string} member */
export function urlOf(member) {
  return (member.includes('://') ? member : `http://${member}`).replace(/\/+$/, '');
}

/** @param {string} member */
export function checkAddress(member) {
  try {
    if (!/^\/|[?#@]/.test(member) && /^https?:$/.test(new URL(urlOf(member)).protocol)) return;
  } catch {
    // It is no URL at all.
  }
  throw new TypeError(`"${member}" is no address such as 127.0.0.1:7481 or https://db.example.com`);
}

/**
 * @param {string} what
 * @param {unknown} value
 */
export function headerValue(what, value) {
  if (typeof value === 'string' && /^[ -~]+$/.test(value) && value === value.trim()) return value;
  throw new TypeError(`${what} is a string of printable ASCII that is not empty, and has no space at its ends`);
}

/**
 * @param {string} member
 * @param {string} target
 * @param {RequestInit} options
 */
export async function send(member, target, options) {
  try {
    // With `cache: 'no-store'`, Chromium would repeat the preflight for each request. A member's answers forbid caching anyway.
    return await fetch(urlOf(member) + target, { redirect: 'manual', ...options });
  } catch (error) {
    if (options.signal?.aborted) throw new Error('it does not answer in time', { cause: error });
    // A browser tells a page nothing about the cause.
    if (isBrowser) throw new Error(`it cannot be reached, or it lacks --http-origins ${globalThis.origin}`, { cause: error });
    const cause = error instanceof Error && error.cause ? error.cause : error;
    const code = isObject(cause) ? String(cause.code) : '';
    throw new (['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN'].includes(code) ? NotSent : Error)(reasonOf(cause) || code);
  }
}

/**
 * @param {string} member
 * @param {Request} request
 * @param {string | undefined} token
 * @param {AbortSignal} signal
 */
export function post(member, { path, parameters, body, requestId, endsSignIn }, token, signal) {
  const headers = new Headers({ 'Content-Type': 'application/json' });
  if (token !== undefined) headers.set('Authorization', `Bearer ${token}`);
  if (requestId !== undefined) headers.set('Idempotency-Key', requestId);
  if (parameters.watch) headers.set('Flotilla-Heartbeats', 'true');
  return send(member, `${path}?${new URLSearchParams(parameters)}`, { method: endsSignIn ? 'DELETE' : 'POST', headers, body, signal });
}

/**
 * Returns undefined unless the text is a JSON object.
 * @param {string} text
 * @returns {Message | undefined}
 */
export function messageIn(text) {
  try {
    const message = parse(text);
    return isObject(message) ? message : undefined;
  } catch {
    return undefined;
  }
}

/** @param {string} body which may be the error page of a proxy */
const gistOf = (body) => (body.match(/<title>([^<]*)/i)?.[1] ?? body).trim().slice(0, 200);

/**
 * Reads a result with its index, or an error with its code and status.
 * @param {Response} response
 * @returns {Promise<Message>}
 */
export async function readAnswer(response) {
  const { ok, status, headers } = response;
  const text = await response.text();
  const message = messageIn(text);
  const hasChanged = status === 204 && headers.has('Flotilla-Index');
  if (hasChanged || (ok && message?.result !== undefined)) return { ...message, index: Number(headers.get('Flotilla-Index')) };
  if (ok) throw new Error(`its answer is not that of a member: ${gistOf(text)}`);
  // An error without a code may come from a proxy, which may have passed the request on before it failed.
  const code = headers.get('Flotilla-Error') ?? (status >= 500 ? 'outcome_unknown' : 'invalid_argument');
  if (message?.error !== undefined) return { ...message, code, status };
  const content = status < 400 ? 'a redirect, which this client does not follow' : gistOf(text);
  return { error: `the answer has the status ${status}: ${content}`, code, status };
}

/**
 * Returns why the member does not pass the probe, or undefined.
 * @param {string} member
 * @param {string} probe
 * @param {AbortSignal} signal
 */
export async function problemOf(member, probe, signal) {
  try {
    const response = await send(member, probe, { signal, cache: 'no-store' });
    const text = await response.text();
    // Another status comes from a proxy that hides the probes, and says nothing about the member.
    return response.status >= 500 ? gistOf(text) : undefined;
  } catch (error) {
    return reasonOf(error);
  }
}
