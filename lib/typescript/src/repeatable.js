// What the cluster remembers of a transaction with a request id: its arguments, which it compares, and its result.
import { FlotillaError } from './errors.js';
import { isCollection, kindOf, stringify } from './json.js';

/** @param {unknown} value */
function isPlainObject(value) {
  if (kindOf(value) !== 'Object') return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Returns the fields of a commit by which a member tells a repetition from another request.
 * @param {unknown} name
 * @param {unknown} args
 */
export function comparedFields(name, args) {
  if (typeof name !== 'string' || !name || !Array.isArray(args)) {
    throw new TypeError('to be repeated with a `requestId`, a transaction needs a `name` and its `args`, such as { name: "pay", args: [order, cents] }, ' +
      'so that a repetition can be told from another request');
  }
  try {
    checkComparable(args);
    return `"name":${stringify(`JavaScript ${name}`)},"args":${stringify(args)}`;
  } catch (cause) {
    throw new TypeError(`with a \`requestId\`, the member compares \`args\`, but ${/** @type {Error} */ (cause).message}`, { cause });
  }
}

/**
 * @param {unknown} value
 * @returns {void}
 */
function checkComparable(value) {
  if (isCollection(value)) return [...value].forEach(checkComparable);
  if (isPlainObject(value)) return Object.values(/** @type {object} */ (value)).forEach(checkComparable);
  if (kindOf(value) === 'Object' && !('toJSON' in /** @type {object} */ (value))) {
    throw new TypeError('an object of a class may have fields that it does not show. Pass those, or give it toJSON()');
  }
}

/**
 * Returns a text from which decodeResult() makes an equal value of the same type.
 * @param {unknown} result
 */
export function encodeResult(result) {
  return JSON.stringify(tagged(result));
}

/** @param {unknown} text */
export function decodeResult(text) {
  if (typeof text !== 'string') throw new FlotillaError('the transaction has taken effect, but its result was not kept', 'already_applied');
  return untagged(JSON.parse(text));
}

/**
 * @param {unknown} value
 * @returns {unknown}
 */
function tagged(value) {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
  const kind = kindOf(value);
  if (value === undefined) return [kind];
  if (typeof value === 'number' || typeof value === 'bigint') return [kind, Object.is(value, -0) ? '-0' : String(value)];
  if (kind === 'Date') return [kind, String(/** @type {Date} */ (value).getTime())];
  if (kind === 'Uint8Array') return [kind, /** @type {Uint8Array} */ (value).toBase64()];
  if (isCollection(value)) return [kind, [...value].map(tagged)];
  if (isPlainObject(value)) return [kind, Object.entries(/** @type {object} */ (value)).map(tagged)];
  throw new TypeError('with a `requestId`, the cluster remembers the result of the function, but it cannot return a function or an ' +
    'object of a class to a repeated call. Return a key, or plain values');
}

/**
 * @param {unknown} json
 * @returns {unknown}
 */
function untagged(json) {
  if (!Array.isArray(json)) return json;
  const [kind, content] = json;
  const items = /** @type {[string, unknown][]} */ (Array.isArray(content) ? content.map(untagged) : []);
  switch (kind) {
    case 'Number': return Number(content);
    case 'BigInt': return BigInt(content);
    case 'Date': return new Date(Number(content));
    case 'Uint8Array': return Uint8Array.fromBase64(content);
    case 'Array': return items;
    case 'Set': return new Set(items);
    case 'Map': return new Map(items);
    case 'Object': return Object.fromEntries(items);
    default: return undefined;
  }
}
