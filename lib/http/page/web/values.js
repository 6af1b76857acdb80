// Shows one value, which is a node of json.js. Whatever is not the value's own text is a `sign`, which text cannot imitate.
import { counted, el } from './elements.js';
import { compact, fieldOf, layOut, stringOf } from './json.js';
import { isByteList, isNumber, required } from './types.js';

const briefLength = 120;
const fullLength = 100_000;

export const sign = (text) => el('span.sign', text);
export const hexOf = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'));

/// Takes a string, or `{"base64": ...}`.
export function bytesOf(node) {
  if (!node.items) return new TextEncoder().encode(stringOf(node));
  return Uint8Array.from(atob(stringOf(node.items[0])), (letter) => letter.charCodeAt());
}

// Control characters, those that have no width or turn the direction of text, and spaces at the ends.
const invisible = /([\p{Cc}\p{Bidi_Control}\u00ad\u200b\u2028\u2029\u2060\ufeff]|^ | $)/u;
const symbols = { '\n': '↵', '\t': '⇥', ' ': '␣' };

/// `whitespace` returns what stands for a character that has a symbol.
function visible(text, length, whitespace) {
  const shown = text.slice(0, length).replace(/[\ud800-\udbff]$/, '') + (text.length > length ? '…' : '');
  return shown.split(invisible).map((part, i) => {
    if (i % 2 === 0) return part;
    if (symbols[part] && whitespace) return whitespace(part);
    return sign(symbols[part] ?? `U+${part.codePointAt().toString(16).toUpperCase().padStart(4, '0')}`);
  });
}

const inFull = (text, whitespace) => [
  visible(text, fullLength, whitespace),
  text.length > fullLength && sign(counted(text.length - fullLength, 'more character')),
];

export function showText(text, isFull = false) {
  if (text === '') return sign('empty');
  return el('bdi', isFull ? inFull(text, (space) => [sign(symbols[space]), space]) : visible(text, briefLength));
}

export const showJson = (node, isFull) =>
  el('code', isFull ? inFull(layOut(node), (space) => space) : visible(compact(node), briefLength));

export function showBytes(bytes, isFull, size = bytes.length) {
  const shown = bytes.slice(0, (isFull ? fullLength : briefLength) / 3);
  return [sign(counted(size, 'byte')), ' ', el('code', hexOf(shown).join(' '), shown.length < size && '…')];
}

export const isNumeric = (node, type) => isNumber(type) || /^[-\d]/.test(node?.word ?? '');

/// Without a type, the value is shown as the JSON that it is.
export function showValue(node, optionalType, isFull) {
  const type = required(optionalType);
  if (!node) return sign('absent');
  if (node.word === 'null') return sign('null');
  if (type?.kind === 'text' && fieldOf(node, 'base64')) return showBytes(bytesOf(node), isFull);
  if (isByteList(type) && node.open === '[')
    return showBytes(
      node.items.map(({ word }) => Number(word)),
      isFull,
    );
  if (node.items) return showJson(node, isFull);
  const text = stringOf(node);
  return text === undefined || (type && type.kind !== 'text') ? el('code', text ?? node.word) : showText(text, isFull);
}
