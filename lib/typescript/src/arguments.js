// Refuses the arguments that a member would accept with another meaning. The member refuses what is of another type.
/** @import { Shape } from './types.js' */
import { isCollection, kindOf } from './json.js';
import { isObject } from './values.js';

/**
 * A string for a blob may be base64, but a member would store those letters.
 * @param {unknown} value
 * @param {Shape} shape its generated type
 * @param {Record<string, Shape>} named
 * @returns {void}
 */
export function checkBlobs(value, shape, named) {
  if (typeof shape === 'string') {
    if (typeof value !== 'string' || shape !== 'blob') return;
    throw new TypeError('a blob is a Uint8Array. Decode base64 first, or use bytesOf() for the bytes of a text');
  }
  if ('named' in shape) return checkBlobs(value, named[shape.named], named);
  if ('anyOf' in shape) return shape.anyOf.forEach((one) => checkBlobs(value, one, named));
  if ('patch' in shape) return checkBlobs(value, shape.patch, named);
  if (isCollection(value)) {
    const items = [...value];
    if ('list' in shape) items.forEach((item) => checkBlobs(item, shape.list, named));
    if (!('tuple' in shape)) return;
    const [first] = shape.tuple;
    const isOtherAlternative = typeof first === 'object' && 'is' in first && first.is !== items[0];
    if (!isOtherAlternative) shape.tuple.forEach((part, at) => checkBlobs(items[at], part, named));
  } else if (isObject(value) && kindOf(value) === 'Object') {
    if (typeof value.toJSON === 'function') return checkBlobs(value.toJSON(), shape, named);
    if ('list' in shape) checkBlobs(Object.entries(value), shape, named);
    if ('map' in shape) Object.values(value).forEach((part) => checkBlobs(part, shape.map, named));
    if ('fields' in shape) Object.entries(shape.fields).forEach(([name, part]) => checkBlobs(value[name], part, named));
  }
}

/**
 * JSON would drop a part that is undefined, and the rest of the key would select more rows.
 * @param {unknown} key
 */
export function checkKey(key) {
  if (key === undefined) throw new TypeError('a key, and each of its parts, cannot be undefined');
  if (Array.isArray(key) || kindOf(key) === 'Object') Object.values(/** @type {object} */ (key)).forEach(checkKey);
}

/**
 * @param {string} sql
 * @param {readonly unknown[]} args
 */
export function checkStatement(sql, args) {
  if (typeof sql !== 'string' || !Array.isArray(args)) throw new TypeError('a statement is a string with an array of arguments');
  // These would arrive as text, and silently match nothing.
  if (args.some((one) => /^(Date$|Temporal\.)/.test(kindOf(one)) || (typeof one === 'number' && !Number.isFinite(one)))) {
    throw new TypeError('an argument of a statement cannot be NaN, infinite or a Date. For a time, pass date.toISOString()');
  }
  // SQL would compare such a number with integers.
  const rounded = args.find((one) => typeof one === 'number' && Math.abs(one) > Number.MAX_SAFE_INTEGER && Math.abs(one) <= 2 ** 64);
  if (rounded !== undefined) throw new RangeError(`the number ${rounded} may have been rounded. Pass it as a bigint`);
}
