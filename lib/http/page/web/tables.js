// The view of a table: selects its rows, and turns the pages.
import { go, link } from './address.js';
import { pager, readFromCluster } from './answers.js';
import { chooser, plainTable, whyMissing } from './catalog.js';
import { choice, counted, el, form, labelled, note, textField } from './elements.js';
import { fieldOf, stringOf } from './json.js';
import { askExactly, pathOf } from './requests.js';
import { declaredRows, plainRows } from './rows.js';
import { exampleOf, typeName } from './types.js';
import { showText } from './values.js';

const pageRows = 50;
const valueBytesMax = 8192;
const noSelection = { key: '', from: '', to: '' };

const firstPart = (type) => (type.parts.length > 0 && ['struct', 'tuple', 'optional'].includes(type.kind) ? firstPart(type.parts[0]) : type);
const selectsByPrefix = (table, view) => !view.index && table.key.kind === 'text';

const keyTypeOf = (table, view) => table.indexes.find(({ name }) => name === view.index)?.key ?? table.key;

/// A pasted key often has spaces around it, which only a text can mean.
function encodeKey(key, type, view) {
  const beginsWithText = ['text', 'folded'].includes(firstPart(type).kind);
  if (view.form !== 'hex') return encodeURIComponent(beginsWithText ? key : key.trim());
  if (!/^( *[\da-f]{2})* *$/i.test(key))
    throw new Error('In the format Hex, write a key as pairs of digits, such as 61 ff.');
  return key.replaceAll(' ', '').replace(/../g, '%$&');
}

function listingPath(table, view) {
  const keys = { [selectsByPrefix(table, view) ? 'prefix' : 'key']: view.key, from: view.from, to: view.to };
  return [
    `${pathOf('tables', table.name)}?limit=${pageRows}&page=${encodeURIComponent(view.page ?? 'first')}`,
    table.isDeclared ? 'typed' : `shorten=${valueBytesMax}`,
    view.index && `index=${encodeURIComponent(view.index)}`,
    view.order === 'descending' && 'reverse',
    view.local && 'consistency=local',
    ...Object.entries(keys).map(([name, key]) => key && `${name}=${encodeKey(key, keyTypeOf(table, view), view)}`),
  ]
    .filter(Boolean)
    .join('&');
}

function keyHint(type) {
  if (!['struct', 'tuple'].includes(type.kind)) return typeName(type);
  const parts = type.parts.map((part) => (part.name && type.parts.length > 1 ? part.name : typeName(part, true)));
  const inJson = parts.map((part, i) => (typeof exampleOf(type.parts[i]) === 'string' ? `"${part}"` : part));
  return parts.length > 1 ? `${parts[0]} or [${inJson.join(', ')}]` : parts.join();
}

function selection(table, view, isDeclared) {
  const select = (changes) => go({ ...view, page: '', ...Object.fromEntries(new FormData(tools)), ...changes });
  const control = (name) => ({ id: name, name, value: view[name] ?? '' });
  const type = keyTypeOf(table, view);
  const keyField = (name) => textField({ ...control(name), placeholder: view.form === 'hex' ? 'hex' : keyHint(type) });
  const indexes = table.indexes.map(({ name, ready }) => [name, ready ? name : `${name} (not ready)`]);
  const changeForm = ({ target }) =>
    select([view.form, target.value].includes('hex') ? { ...noSelection, index: '' } : { page: view.page });
  const tools = form(
    'tools',
    select,
    indexes.length > 0 &&
      labelled(
        'Index',
        choice({ ...control('index'), onchange: () => select(noSelection) }, [['', 'Primary key'], ...indexes]),
      ),
    labelled(selectsByPrefix(table, view) ? 'Key begins with' : 'Key is', keyField('key')),
    labelled('From', keyField('from')),
    labelled('Below', keyField('to')),
    labelled(
      'Order',
      choice({ ...control('order'), onchange: () => select() }, [
        ['', 'Ascending'],
        ['descending', 'Descending'],
      ]),
    ),
    labelled(
      'Format',
      choice({ ...control('form'), onchange: changeForm }, [
        ['', 'Columns'],
        ...(isDeclared ? [] : [['text', 'Text']]),
        ['hex', 'Hex'],
      ]),
    ),
    el('button.primary', { id: 'select' }, 'Select'),
  );
  return [tools, view.form !== 'hex' && keyHint(type).includes('[') && note('Write a key as ', el('code', keyHint(type)), '.')];
}

async function pageOf(table, view, signal) {
  const answer = await askExactly(listingPath(table, view), { signal });
  const rows = fieldOf(answer, 'rows').items;
  const [previous, next] = ['previous', 'next'].map((name) => stringOf(fieldOf(answer, name)));
  const turns = Object.entries({ First: previous && 'first', Previous: previous, Next: next, Last: next && 'last' });
  const whyNone =
    previous || next
      ? 'This page has no rows any more.'
      : view.key || view.from || view.to || view.index
        ? 'No row matches.'
        : 'The table is empty.';
  return [
    el(
      'div.heading',
      note(
        `${counted(rows.length, 'row')}${previous || next ? ' on this page,' : ''} as of log entry ${fieldOf(answer, 'index').word}`,
        view.local && ', from this member’s copy, which may be out of date',
        '. ',
        link({ ...view, local: '' }, 'Refresh', { id: 'refresh' }),
      ),
      pager('Pages', turns.map(([text, page]) => [text, page && { ...view, page }])),
    ),
    rows.length === 0
      ? el('p.nothing', whyNone)
      : table.isDeclared
        ? declaredRows(table, rows)
        : plainRows(pathOf('tables', table.name), rows, view.form),
  ];
}

export async function tablesView(wanted, catalog, signal) {
  const view = {
    name: catalog.tables.find(({ name, isInternal }) => typeof name === 'string' && !isInternal)?.name,
    ...wanted,
  };
  const list = chooser('Tables', catalog.tables, view.name, (name) => ({ tab: 'tables', name, local: view.local }));
  const found = catalog.tables.find(({ name }) => name === view.name);
  if (!found) return [list, el('section', el('h1', 'Tables'), note(whyMissing(catalog, 'table', view.name)))];

  const table = view.form === 'hex' ? plainTable(found.name) : found;
  const rows = await readFromCluster(pageOf(table, view, signal), view, signal);
  return [
    list,
    el(
      'section',
      el(
        'div.heading',
        el('h1', showText(found.name)),
        found.isDeclared && link({ tab: 'schema', name: found.name }, 'Schema of this table'),
      ),
      selection(table, view, found.isDeclared),
      rows,
    ),
  ];
}
