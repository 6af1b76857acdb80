// Turns the JSON of a result into the value that its declared type promises.
/** @import { Shape } from './types.js' */
import { bytesIn, textOf } from './text.js';

/** Stands for a model::Patch that is absent, because typed() returns undefined for a mismatch. */
const absent = Symbol('absent');

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
export function isObject(value) {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * @template From, To
 * @param {Record<string, From>} object
 * @param {(value: From, name: string) => To} change
 */
export function mapValues(object, change) {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value, name)]));
}

/**
 * @param {unknown} json
 * @returns {unknown}
 */
export function untyped(json) {
  if (Array.isArray(json)) return json.map(untyped);
  if (!isObject(json)) return json;
  const bytes = 'base64' in json ? bytesIn(json) : undefined;
  if (bytes) return bytes;
  const copy = { ...json };
  for (const name of Object.keys(copy)) if (typeof copy[name] === 'object') copy[name] = untyped(copy[name]);
  return copy;
}

/** @type {Record<Extract<Shape, string>, (json: unknown) => unknown>} */
const scalars = {
  unknown: untyped,
  null: (json) => json === null ? null : undefined,
  boolean: (json) => typeof json === 'boolean' ? json : undefined,
  integer: (json) => Number.isSafeInteger(json) ? json : undefined,
  bigint: (json) => typeof json !== 'object' && /^-?\d+$/.test(String(json)) ? BigInt(String(json)) : undefined,
  string: (json) => typeof json === 'string' ? json : undefined,
  time: (json) => scalars.string(json),
  duration: (json) => scalars.string(json),
  text(json) {
    const bytes = bytesIn(json);
    return bytes ? textOf(bytes) : scalars.string(json);
  },
  blob: bytesIn,
  float(json) {
    const isNumber = typeof json === 'string' ? /^(NaN|-?Infinity)$/.test(json) : ['number', 'bigint'].includes(typeof json);
    return isNumber ? Number(json) : undefined;
  },
};

/** @param {unknown[] | Record<string, unknown>} parts */
function ifComplete(parts) {
  const values = Object.values(parts);
  if (values.includes(undefined)) return undefined;
  if (!values.includes(absent)) return parts;
  return Object.fromEntries(Object.entries(parts).filter(([, part]) => part !== absent));
}

/**
 * Returns undefined if the JSON has another shape. Fields that a newer program has added are kept.
 * @param {unknown} json
 * @param {Shape} shape
 * @param {Record<string, Shape>} named
 * @returns {unknown}
 */
export function typed(json, shape, named) {
  if (typeof shape === 'string') return scalars[shape](json);
  if ('named' in shape) return typed(json, named[shape.named], named);
  if ('names' in shape) return scalars.string(json);
  if ('is' in shape) return json === shape.is ? json : undefined;
  if ('anyOf' in shape) return shape.anyOf.map((one) => typed(json, one, named)).find((value) => value !== undefined);
  if ('patch' in shape) return json === undefined ? absent : typed(json, shape.patch, named);
  if (Array.isArray(json)) {
    if ('list' in shape) return ifComplete(json.map((item) => typed(item, shape.list, named)));
    if (!('tuple' in shape) || json.length !== shape.tuple.length) return undefined;
    // This stops at the position of a variant, so only one alternative is converted.
    /** @type {unknown[]} */
    const items = [];
    return shape.tuple.every((part, at) => (items[at] = typed(json[at], part, named)) !== undefined) ? ifComplete(items) : undefined;
  }
  if (!isObject(json)) return undefined;
  if ('map' in shape) return ifComplete(mapValues(json, (value) => typed(value, shape.map, named)));
  if (!('fields' in shape)) return undefined;
  return ifComplete({ ...json, ...mapValues(shape.fields, (part, name) => typed(json[name], part, named)) });
}
