// Types in the text form of the stored schema, such as `struct(id:u64,state:u8{0=open;1=paid})` (src/state/FORMAT.md).

/// Returns a tree of `{ kind, word, name, parts }`. A decimal also has its `scale`, and an enumeration its `names`.
export function parseType(source) {
  const path = [{ parts: [] }];
  for (const [token] of source.replaceAll('array16(u8)', 'array16{uuid}(u8)').matchAll(/[()]|(?:\{[^}]*\}|[^(),])+/g)) {
    const { parts } = path.at(-1);
    if (token === '(') path.push(parts.at(-1));
    else if (token === ')') markFolded(path.pop());
    else parts.push(parseWord(token));
  }
  return path[0].parts[0];
}

/// The index of a text that ignores case stores it in a structure, but people enter only the text.
function markFolded(type) {
  if (type.kind === 'struct' && type.parts.length === 1 && type.parts[0].name === 'case_folded') type.kind = 'folded';
}

function parseWord(token) {
  const [, name = '', word, note = ''] = token.match(/^(?:([^:{]*):)?([^{]*)(?:\{(.*)\})?/);
  const type = { kind: word.match(/^\D*/)[0], word, name: decodeURIComponent(name), parts: [] };
  if (note === 'uuid') return { ...type, kind: 'uuid' };
  if (note === 'blob') return { ...type, kind: 'blob' };
  if (note === 'nullable') return { ...type, kind: 'nullable' };
  if (note.startsWith('scale=')) return { ...type, kind: 'decimal', scale: Number(note.slice('scale='.length)) };
  type.kind = { i: 'integer', u: 'integer', f: 'float', named: 'struct', bytes: 'text' }[type.kind] ?? type.kind;
  if (type.kind === 'integer' && note)
    return { ...type, kind: 'enum', names: note.split(';').map((one) => one.split('=')[1]) };
  return type;
}

export const textType = parseType('text');
export const required = (type) => (type?.kind === 'optional' ? required(type.parts[0]) : type);
export const isNumber = (type) => ['integer', 'float', 'decimal'].includes(required(type)?.kind);
export const isByteList = (type) =>
  ['list', 'array'].includes(type?.kind) && type.parts[0].kind === 'integer' && type.parts[0].word === 'u8';

/// A name for people. A brief one leaves out fields and enumerators.
export function typeName(type, isBrief = false) {
  const { kind, word, parts } = type;
  const names = parts.map((part) => typeName(part, isBrief));
  switch (kind) {
    case 'optional':
      return `${names[0]}?`;
    case 'decimal':
      return `decimal(${type.scale})`;
    case 'enum':
      return isBrief ? kind : `enum(${type.names.join(', ')})`;
    case 'struct':
      return isBrief ? kind : `{${names.map((name, i) => `${parts[i].name}: ${name}`).join(', ')}}`;
    case 'folded':
      return 'text, ignoring case';
    case 'outer':
      return 'recursive';
    case 'nullable':
      return names[0];
    case 'text':
    case 'blob':
    case 'uuid':
    case 'date':
    case 'time':
    case 'duration':
      return kind;
    default:
      return parts.length > 0 ? `${word}(${names.join(', ')})` : word;
  }
}

/// Returns a value that shows how to write the type in JSON.
export function exampleOf(type) {
  const { kind, word, parts } = type;
  switch (kind) {
    case 'struct':
      return Object.fromEntries(parts.map((part) => [part.name, exampleOf(part)]));
    case 'tuple':
      return parts.map(exampleOf);
    case 'array':
      return Array(Number(word.slice(kind.length))).fill(exampleOf(parts[0]));
    case 'variant':
      return [0, exampleOf(parts[0])];
    case 'list':
    case 'set':
    case 'map':
      return [];
    case 'optional':
    case 'nullable':
    case 'outer':
      return null;
    case 'blob':
      return { base64: '' };
    case 'text':
    case 'folded':
      return '';
    case 'bool':
      return false;
    case 'enum':
      return type.names[0];
    case 'decimal':
      return (0).toFixed(type.scale);
    case 'uuid':
      return '00000000-0000-0000-0000-000000000000';
    case 'date':
      return '2030-12-31';
    case 'time':
      return '2030-12-31T17:30:00Z';
    case 'duration':
      return '90s';
    default:
      return 0;
  }
}
