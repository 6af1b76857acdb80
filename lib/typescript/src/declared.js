// Converts the JSON of a member by the type that comes with it (src/state/FORMAT.md#types), never by its content.
/** @import { Message, Rows, Shape } from './types.js' */
import { typed, untyped } from './values.js';

/** @typedef {{ name: string, kind: string, number: string, note: string, parts: Type[] }} Type */
/** @typedef {{ shape: Shape, named: Record<string, Shape> }} Declared */

/** @param {string} text */
function parseType(text) {
  /** @type {Type[][]} */
  const path = [[]];
  for (const [token] of text.matchAll(/[()]|[^(),]+/g)) {
    const parts = path[path.length - 1];
    if (token === '(') path.push(parts[parts.length - 1].parts);
    else if (token === ')') path.pop();
    else {
      const [, name = '', kind, number, note = ''] = token.match(/^(?:([^:]*):)?([a-z]*)([\d/]*)(?:\{(.*)\})?$/s) ?? [];
      parts.push({ name: decodeURIComponent(name), kind, number, note, parts: [] });
    }
  }
  return path[0][0];
}

/**
 * @param {Type} type
 * @param {string[]} around the names in `named` of the enclosing structures and tuples, with the innermost first
 * @param {Record<string, Shape>} named
 * @param {boolean} [isField] of an object, which can leave a model::Patch out
 * @returns {Shape}
 */
function shapeOf({ kind, number, note, parts }, around, named, isField) {
  if (kind === 'struct' || kind === 'named' || kind === 'tuple') {
    const name = String(Object.keys(named).length);
    named[name] = 'unknown';  // it may contain itself
    const shapes = parts.map((part) => shapeOf(part, [name, ...around], named, kind !== 'tuple'));
    if (note === 'nullable' && isField) return named[name] = { patch: shapes[0] };
    return named[name] = kind === 'tuple' ? { tuple: shapes } : { fields: Object.fromEntries(parts.map((part, at) => [part.name, shapes[at]])) };
  }
  const shapes = parts.map((part) => shapeOf(part, around, named, isField && kind === 'optional'));
  switch (kind) {
    case 'i': case 'u': return note ? 'string' : number === '64' ? 'bigint' : 'integer';
    case 'f': return 'float';
    case 'bool': return 'boolean';
    case 'text': case 'bytes': return note === 'blob' ? 'blob' : 'text';
    case 'outer': return { named: around[Number(number)] };
    case 'optional': return { anyOf: ['null', shapes[0]] };
    case 'array': return number === '16' ? { anyOf: ['string', { list: shapes[0] }] } : { list: shapes[0] };
    case 'list': case 'set': return { list: shapes[0] };
    case 'map': return { anyOf: [{ map: shapes[1] }, { list: { tuple: shapes } }] };
    case 'variant': return { anyOf: shapes.map((shape, at) => ({ tuple: [{ is: at }, shape] })) };
    default: return 'string';
  }
}

/** @type {Map<string, Declared>} */
const known = new Map();

/**
 * @param {unknown} json
 * @param {string} text its type
 */
function declared(json, text) {
  let type = known.get(text);
  if (!type) {
    if (known.size === 1024) known.clear();
    /** @type {Record<string, Shape>} */
    const named = {};
    known.set(text, type = { shape: shapeOf(parseType(text), [], named), named });
  }
  const value = typed(json, type.shape, type.named);
  if (value === undefined) throw new TypeError(`the member has sent a value that is not of its type ${text}`);
  return value;
}

/**
 * The result of an untyped function has no `type`.
 * @param {Message} answer
 */
export function resultOf({ result, type }) {
  return type === undefined ? untyped(result) : declared(result, type);
}

/**
 * Converts the typed rows of one answer. A row without a `type` has that of the row before.
 * @param {({ key: unknown, value: unknown, type?: string } | null)[]} rows
 */
export function typedRows(rows) {
  let type = '';
  return rows.map((row) => {
    if (!row) return undefined;
    type = row.type ?? type;
    const [key, value] = /** @type {unknown[]} */ (declared([row.key, row.value], type));
    return { key, value };
  });
}

/**
 * @param {unknown} json the result of a statement
 * @returns {Rows}
 */
export function sqlRows(json) {
  const { columns, types, rows } = /** @type {Required<Rows>} */ (untyped(json));
  /** @type {(cell: Rows['rows'][0][0], at: number) => Rows['rows'][0][0]} */
  const convert = (cell, at) => {
    if (cell === null || cell instanceof Uint8Array) return cell;
    if (types[at] === 'integer' || types[at] === 'unsigned' || (types[at] === 'number' && typeof cell === 'string')) return BigInt(cell);
    return types[at] === 'real' ? Number(cell) : cell;
  };
  return { columns, types, rows: rows.map((row) => row.map(convert)) };
}
