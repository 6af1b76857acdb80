/** @import { Message } from './types.js' */
import { bytesIn } from './text.js';

export class FlotillaError extends Error {
  name = 'FlotillaError';
  /** The HTTP status, or 0 if the client has made this error. */
  status = 0;

  /**
   * @param {string} message
   * @param {string} code such as `not_found`
   * @param {ErrorOptions} [options]
   */
  constructor(message, code, options) {
    super(message, options);
    this.code = code;
  }
}

/** The application has answered with a typed error. `name` is its name, and `data` has its stored fields. */
export class Rejected extends FlotillaError {
  /** @type {unknown[]} */
  data = [];
  /**
   * The same fields by their names, in their readable form.
   * @type {Record<string, unknown>}
   */
  fields = {};
}

/** The token is unknown, revoked or expired (status 401), or lacks a permission (403). */
export class Denied extends FlotillaError {
  name = 'Denied';
}

/** No member has served the request. A command has had no effect. */
export class Unavailable extends FlotillaError {
  name = 'Unavailable';
}

/** A transaction has had no effect, because what it read kept changing. The message names the row or range. */
export class Conflict extends FlotillaError {
  name = 'Conflict';
}

/** The command may have taken effect. Repeat it with `requestId` to find out. */
export class OutcomeUnknown extends FlotillaError {
  name = 'OutcomeUnknown';

  /**
   * @param {string} requestId is empty for a sign-out
   * @param {unknown} cause
   */
  constructor(requestId, cause) {
    const [what, advice] = requestId ? ['command', `Repeat it with the request id ${requestId}`] : ['sign-out', 'Call signOut() again'];
    super(`the ${what} may have taken effect, or may still do so. ${advice}. It ended with: ${reasonOf(cause)}`, 'outcome_unknown', { cause });
    this.requestId = requestId;
  }
}

/** A member has not answered, and may be frozen or cut off. */
export class Silent extends Error {}

/** A member can be reached, but runs no request from a WebSocket. */
export class NoSocket extends Error {}

export function signedOut(message = 'the user is signed out') {
  return Object.assign(new Denied(message, 'signed_out'), { status: 401 });
}

/** @param {Message} failure */
export function errorOf({ error, code = 'invalid_argument', status = 0, name, data = [], fields = {} }) {
  const message = typeof error === 'string' ? error : new TextDecoder().decode(bytesIn(error));
  if (name !== undefined) return Object.assign(new Rejected(message, code), { status, name, data, fields });
  return Object.assign(new (status === 401 || status === 403 ? Denied : FlotillaError)(message, code), { status });
}

/**
 * Whether another member, or the same one later, may do what this one did not.
 * @param {unknown} failure
 */
export function isOfMember(failure) {
  return !(failure instanceof FlotillaError) || [500, 502, 503, 504].includes(failure.status) || failure.code === 'disk_full';
}

/** @param {unknown} failure */
export function isOfToken(failure) {
  return failure instanceof Denied && failure.status === 401;
}

/**
 * @param {unknown} failure
 * @returns {failure is Denied}
 */
export function isSignedOut(failure) {
  return failure instanceof Denied && failure.code === 'signed_out';
}

/** @param {unknown} failure */
export function reasonOf(failure) {
  return failure instanceof Error ? failure.message : String(failure);
}
