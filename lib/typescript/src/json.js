// JSON that rounds no integer, and drops no value.
import { base64Of, bytesOf, isUnicode } from './text.js';

/**
 * An integer that a number cannot hold becomes a bigint.
 * @param {string} text
 * @returns {unknown}
 */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  // Not all runtimes show a reviver the digits, so they pass as a string. No member sends this lone surrogate.
  const mark = '\ud800#';
  let isInString = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) => typeof value === 'string' && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value);
}

/**
 * @param {unknown} value
 * @returns {string}
 */
export function stringify(value) {
  if (value === null || typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return stringifyNumber(value);
  if (typeof value === 'string') return isUnicode(value) ? JSON.stringify(value) : stringify(bytesOf(value));
  if (value instanceof Uint8Array) return `{"base64":"${base64Of(value)}"}`;
  if (value instanceof Date) return `"${value.toISOString()}"`;
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return `[${[...value].map(stringify).join(',')}]`;
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (typeof value !== 'object' || kind !== 'Object') throw new TypeError(`an argument cannot be of the type ${kind}`);
  if ('toJSON' in value && typeof value.toJSON === 'function') return stringify(value.toJSON());
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringify(field)}`).join(',')}}`;
}

/** @param {number} value */
function stringifyNumber(value) {
  if (!Number.isFinite(value)) return `"${value}"`;
  // A still larger number fits no integer, so the member refuses it for one.
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64) {
    throw new RangeError(`the number ${value} may have been rounded. Pass it as a bigint`);
  }
  return Object.is(value, -0) ? '-0' : String(value);
}
