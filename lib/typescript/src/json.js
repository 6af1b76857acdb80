// JSON that rounds no integer, and drops no value.
import { bytesOf } from './text.js';

/**
 * An integer that a number cannot hold becomes a bigint.
 * @param {string} text
 * @returns {unknown}
 */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  /** @type {(name: string, value: unknown, context?: { source?: string }) => unknown} */
  const exact = (_, value, { source = '' } = {}) => /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value;
  return JSON.parse(text, exact);
}

/**
 * @param {unknown} value
 * @returns {string}
 */
export function stringify(value) {
  if (value === null || typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return stringifyNumber(value);
  if (typeof value === 'string') return value.isWellFormed() ? JSON.stringify(value) : stringify(bytesOf(value));
  if (Array.isArray(value)) {
    let items = '';
    for (const item of value) items += items ? `,${stringify(item)}` : stringify(item);
    return `[${items}]`;
  }
  const kind = kindOf(value);
  if (kind === 'Uint8Array') return `{"base64":"${/** @type {Uint8Array} */ (value).toBase64()}"}`;
  if (kind === 'Date') return `"${/** @type {Date} */ (value).toISOString()}"`;
  if (/^Temporal\.(PlainDate|Instant|Duration)$/.test(kind)) return `"${value}"`;
  if (isCollection(value)) return `[${[...value].map(stringify).join(',')}]`;
  if (typeof value !== 'object' || kind !== 'Object') throw new TypeError(`an argument cannot be of the type ${kind}`);
  if ('toJSON' in value && typeof value.toJSON === 'function') return stringify(value.toJSON());
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringify(field)}`).join(',')}}`;
}

/** @param {number} value */
function stringifyNumber(value) {
  // As a string, this would also fit into a text.
  if (!Number.isFinite(value)) return `{"$float":"${value}"}`;
  // It may have been rounded. With an exponent, a member takes it only for a floating-point number.
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) return value.toExponential();
  return Object.is(value, -0) ? '-0' : String(value);
}

/**
 * Returns a name such as "Date". Unlike `instanceof`, this works for the objects of another realm, such as a test under Jest.
 * @param {unknown} value
 */
export function kindOf(value) {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/**
 * @param {unknown} value
 * @returns {value is Iterable<unknown>}
 */
export function isCollection(value) {
  return ['Array', 'Set', 'Map'].includes(kindOf(value));
}
