// Turns an argument of its generated type into the value that a member reads. The member refuses what is of another type.
/** @import { Shape } from './types.js' */
import { hasBlobKeys, isObject, mapValues } from './values.js';

/**
 * Refuses the values that a member would accept with another meaning.
 * @param {unknown} value
 * @param {Extract<Shape, string>} shape
 */
function checkScalar(value, shape) {
  // JavaScript counts milliseconds, but a member would read the ticks of its own type.
  if (typeof value === 'number' && (shape === 'time' || shape === 'duration')) {
    throw new TypeError(`the ${shape} ${value} has no unit. Pass ${shape === 'time' ? 'a Date' : 'a string such as "90s"'}`);
  }
  // A route gives a blob as base64, but a member would store those letters.
  if (typeof value === 'string' && shape === 'blob') {
    throw new TypeError('a blob is a Uint8Array. Decode base64 first, or use bytesOf() for the bytes of a text');
  }
}

/**
 * Returns a value unchanged if it has another shape, so each alternative of `anyOf` converts only its own values.
 * @param {unknown} value
 * @param {Shape} shape
 * @param {Record<string, Shape>} named
 * @returns {unknown}
 */
export function argumentOf(value, shape, named) {
  if (typeof shape === 'string') {
    checkScalar(value, shape);
    return value;
  }
  if ('named' in shape) return argumentOf(value, named[shape.named], named);
  if ('anyOf' in shape) return shape.anyOf.reduce((converted, one) => argumentOf(converted, one, named), value);
  if ('patch' in shape) return value === undefined ? null : [argumentOf(value, shape.patch, named)];
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) {
    const items = [...value];
    if ('list' in shape) return items.map((item) => argumentOf(item, shape.list, named));
    if (!('tuple' in shape)) return value;
    const [first] = shape.tuple;
    const isOtherAlternative = typeof first === 'object' && 'is' in first && first.is !== items[0];
    return isOtherAlternative ? value : items.map((item, at) => argumentOf(item, shape.tuple[at] ?? 'unknown', named));
  }
  if (!isObject(value) || Object.prototype.toString.call(value) !== '[object Object]') return value;
  if (hasBlobKeys(shape)) return argumentOf(Object.entries(value), shape, named);
  if (!('map' in shape || 'fields' in shape)) return value;
  if (typeof value.toJSON === 'function') return argumentOf(value.toJSON(), shape, named);
  return mapValues(value, (part, name) => {
    const partShape = 'map' in shape ? shape.map : Object.hasOwn(shape.fields, name) ? shape.fields[name] : 'unknown';
    return part === undefined ? part : argumentOf(part, partShape, named);
  });
}

/**
 * @param {string} sql
 * @param {readonly unknown[]} args
 */
export function checkStatement(sql, args) {
  if (typeof sql !== 'string' || !Array.isArray(args)) throw new TypeError('a statement is a string with an array of arguments');
  // These would arrive as text, and silently match nothing.
  if (args.some((one) => one instanceof Date || (typeof one === 'number' && !Number.isFinite(one)))) {
    throw new TypeError('an argument of a statement cannot be NaN, infinite or a Date. For a time, pass date.toISOString()');
  }
}
