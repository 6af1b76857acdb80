// The view of the stored schema: the fields, indexes and rules of each table.
import { link } from './address.js';
import { chooser, whyMissing } from './catalog.js';
import { counted, el, note } from './elements.js';
import { columnsOf } from './grid.js';
import { selectAll } from './sql.js';
import { typeName } from './types.js';
import { showText, sign } from './values.js';

const schemaOf = (name) => ({ tab: 'schema', name });

function part(title, lines) {
  return (
    lines.length > 0 &&
    el(
      'div',
      el('h3', title),
      el(
        'dl.fields',
        lines.map(([name, ...text]) => [el('dt', name), el('dd', text)]),
      ),
    )
  );
}

function describeRule(table, { name, kind, target, cascade, group, sums }, caller) {
  if (kind === 'check') return 'A check of each row';
  if (kind === 'reference')
    return ['Refers to ', link(schemaOf(target), showText(target)), cascade && ', and is removed with it'];
  const total = `The count${sums > 0 ? ` and ${counted(sums, 'sum')}` : ''} of ${group ? 'each group' : 'all rows'}`;
  return caller.sql ? link(selectAll(`${table.name}.${name}`), total) : total;
}

function describeTable(table, { tables, caller }) {
  const rows = { tab: 'tables', name: table.name };
  const signIf = (holds, text) => holds && [' ', sign(text)];
  const fields = (type, name) =>
    columnsOf(type, name).map((column) => [
      showText(column.name),
      el('code', typeName(column.type)),
      signIf(name === 'key', 'key'),
    ]);
  return el(
    'article',
    el('div.heading', el('h2', showText(table.name)), link(rows, counted(table.size, 'row'))),
    !table.isDeclared &&
      note('A plain table, or one that no migration has recorded yet. Its keys and values are bytes.'),
    table.layout &&
      note(
        'The rows have the layout ',
        el('code', table.layout),
        table.isConverting ? ', except for those that are still being converted.' : '.',
      ),
    table.isDeclared &&
      el(
        'div.parts',
        part('Fields', [...fields(table.key, 'key'), ...fields(table.row, 'value')]),
        el(
          'div',
          part(
            'Indexes',
            table.indexes.map(({ name, key, unique, ready }) => [
              link({ ...rows, index: name }, showText(name)),
              el('code', typeName(key)),
              signIf(unique, 'unique'),
              signIf(!ready, 'not ready'),
            ]),
          ),
          part(
            'Rules',
            table.rules.map((rule) => [
              showText(rule.name),
              describeRule(table, rule, caller),
              signIf(!rule.ready, 'not ready'),
            ]),
          ),
          part(
            'Referred to by',
            tables.flatMap(({ name, rules }) =>
              rules
                .filter(({ target }) => target === table.name)
                .map((rule) => [link(schemaOf(name), showText(name)), showText(rule.name)]),
            ),
          ),
        ),
      ),
  );
}

export function schemaView(view, catalog) {
  const tables = catalog.tables.filter(({ name, isInternal }) => typeof name === 'string' && !isInternal);
  const shown = tables.filter(({ name }) => !view.name || name === view.name);
  return [
    chooser('Tables', tables, view.name, schemaOf),
    el(
      'section',
      el('h1', 'Schema'),
      shown.length > 0
        ? shown.map((table) => describeTable(table, catalog))
        : note(whyMissing(catalog, 'table', view.name)),
    ),
  ];
}
