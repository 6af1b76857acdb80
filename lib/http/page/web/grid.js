// Rows in columns. A row opens in a dialog, which has its values in full.
import { button, counted, el, fill, note } from './elements.js';
import { fieldOf } from './json.js';
import { typeName } from './types.js';
import { isNumeric, showText, showValue } from './values.js';

const rowsAtOnce = 200;

/// `show(isFull)` returns the contents of a cell. A cell may also have a `span`, and then a `name` of its own.
export const cell = (node, type) => ({
  isNumeric: isNumeric(node, type),
  show: (isFull) => showValue(node, type, isFull),
});

const hasColumns = (type) => ['struct', 'tuple'].includes(type.kind) && type.parts.length > 0;

/// A structure or a tuple has a column for each part. Any other type has a single one, called `name`.
export function columnsOf(type, name) {
  return hasColumns(type)
    ? type.parts.map((part, i) => ({ name: part.name || `${name}_${i + 1}`, type: part }))
    : [{ name, type }];
}

export function cellsOf(node, type) {
  if (!hasColumns(type)) return [cell(node, type)];
  return type.parts.map((part, i) => cell(node.open === '[' ? node.items[i] : fieldOf(node, part.name), part));
}

/// `fields` are pairs of a name and what to show for it.
export const fieldList = (fields) =>
  el(
    'dl.fields',
    fields.map(([name, shown]) => [el('dt', showText(name)), el('dd', shown)]),
  );

function openRow(columns, cells) {
  const dialog = el(
    'dialog',
    { ariaLabel: 'Row', onclose: () => dialog.remove() },
    el(
      'div.heading',
      el('h2', 'Row'),
      button('Close', () => dialog.close()),
    ),
    fieldList([...cells.map(({ name, show }, i) => [name ?? columns[i].name, show(true)]), ...(cells.more?.() ?? [])]),
  );
  document.getElementById('view').append(dialog);
  dialog.showModal();
}

/// `columns` are `{ name, type, isKey }`, of which only the name is required. Each row is an array of cells. If it has
/// a function `more`, that returns further fields for its dialog.
export function grid(columns, rows) {
  const kinds = columns.map(
    ({ isKey }, i) => (isKey ? '.key' : '') + (rows.some((row) => row[i]?.isNumeric) ? '.number' : ''),
  );
  const heading = ({ name, type }, i) =>
    el(`th${kinds[i]}`, { scope: 'col' }, showText(name), type && el('small', typeName(type, true)));
  const line = (cells) => {
    const onclick = ({ target }) => {
      if (target.matches('button') || getSelection().isCollapsed) openRow(columns, cells);
    };
    return el(
      'tr',
      { onclick },
      el('th.opener', { scope: 'row' }, el('button', { type: 'button', ariaLabel: 'Open this row' }, '›')),
      cells.map(({ show, span }, i) =>
        span ? el('td', { colSpan: span }, show(false)) : el(`td${kinds[i]}`, show(false)),
      ),
    );
  };
  const [body, rest] = [el('tbody'), el('div.actions')];
  const extend = () => {
    body.append(...rows.slice(body.rows.length, body.rows.length + rowsAtOnce).map(line));
    const left = rows.length - body.rows.length;
    fill(rest, left > 0 && [button('Show more', extend), note(counted(left, 'more row'))]);
  };
  extend();
  const table = el('table', el('thead', el('tr', el('td.opener'), columns.map(heading))), body);
  return [el('div.rows', { tabIndex: 0, extend }, table), rest];
}

/// Calls `replace`, and gives each new grid in `element` the length, the position and the focus of the one that it replaces.
export function keepingPlaces(element, replace) {
  const grids = () => [...element.querySelectorAll('.rows')];
  const lengthOf = (one) => one.querySelector('tbody').rows.length;
  const places = grids().map((one) => ({
    length: lengthOf(one),
    scroll: { top: one.scrollTop, left: one.scrollLeft },
    hasFocus: one.contains(document.activeElement),
  }));
  replace();
  for (const [i, one] of grids().slice(0, places.length).entries()) {
    for (let length = rowsAtOnce; length < places[i].length; length += rowsAtOnce) one.extend();
    one.scrollTo(places[i].scroll);
    if (places[i].hasFocus) one.focus({ preventScroll: true });
  }
}
