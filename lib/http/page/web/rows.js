// Arranges the rows of a listing in a grid.
import { counted, el } from './elements.js';
import { cell, cellsOf, columnsOf, grid } from './grid.js';
import { compact, fieldOf, nameOf, parseIfJson, stringOf } from './json.js';
import { textType } from './types.js';
import { bytesOf, hexOf, showBytes, showJson, showValue, sign } from './values.js';

const documentColumnsMax = 50;

export function declaredRows({ key, row: type }, rows) {
  const keys = columnsOf(key, 'key').map((column) => ({ ...column, isKey: true }));
  const values = columnsOf(type, 'value');
  const across = (span, name, why, node) => ({
    span,
    name,
    show: (isFull) => [sign(why), ' ', showJson(node, isFull)],
  });
  return grid(
    [...keys, ...values],
    rows.map((row) => {
      if (fieldOf(row, 'error')) return [across(keys.length + values.length, 'row', 'unreadable', row)];
      const value = fieldOf(row, 'value');
      const cells = fieldOf(row, 'previous_layout')
        ? [across(values.length, 'value', 'previous layout', value)]
        : cellsOf(value, type);
      const wholeKey = () => [['whole key', el('code.suggested', compact(fieldOf(row, 'key')))]];
      return Object.assign([...cellsOf(fieldOf(row, 'key'), key), ...cells], { more: keys.length > 1 ? wholeKey : undefined });
    }),
  );
}

/// Returns the value if it is a JSON object of which columns would hide nothing.
function documentOf(row) {
  const node = fieldOf(row, 'bytes') ? undefined : parseIfJson(stringOf(fieldOf(row, 'value')));
  return node?.open === '{' && new Set(node.items.map(nameOf)).size === node.items.length ? node : undefined;
}

/// `form` is `text`, `hex`, or nothing for a column for each field of JSON objects. `path` is that of the table.
export function plainRows(path, rows, form) {
  const show = (node, isFull, size) =>
    form === 'hex' || node.items ? showBytes(bytesOf(node), isFull, size) : showValue(node, textType, isFull);
  const documents = rows.map((row) => (form ? undefined : documentOf(row)));
  const names = [...new Set(documents.flatMap((node) => node?.items.map(nameOf) ?? []))];
  const hasFields = names.length > 0 && names.length <= documentColumnsMax;
  const values = (hasFields ? names : ['value']).map((name) => ({ name }));

  return grid(
    [{ name: 'key', isKey: true }, ...values],
    rows.map((row, i) => {
      const [key, value, bytes] = ['key', 'value', 'bytes'].map((name) => fieldOf(row, name));
      const keyCell = { show: (isFull) => show(key, isFull) };
      if (hasFields && documents[i]) return [keyCell, ...names.map((name) => cell(fieldOf(documents[i], name)))];
      const size = bytes && Number(bytes.word);
      const whole = () =>
        el(
          'p',
          sign('shortened'),
          ' ',
          el(
            'a',
            { href: `${path}/%${hexOf(bytesOf(key)).join('%')}`, download: '' },
            `Download all ${counted(size, 'byte')}`,
          ),
        );
      return [
        keyCell,
        {
          name: 'value',
          span: values.length,
          show: (isFull) => [isFull && size && whole(), show(value, isFull, size)],
        },
      ];
    }),
  );
}
