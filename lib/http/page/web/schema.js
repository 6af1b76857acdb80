// The view of the stored schema: the fields, indexes and rules of each table, and what the program has yet to change.
import { link } from './address.js';
import { chooser, whyMissing } from './catalog.js';
import { counted, el, note } from './elements.js';
import { columnsOf } from './grid.js';
import { ask } from './requests.js';
import { runnable } from './spelling.js';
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

const named = (items, name) => items?.find((one) => one.name === name);

/// A field is null if a function of the program computes the value.
const fieldNames = (fields) => fields.map((name, i) => [i > 0 && ', ', name === null ? sign('computed') : showText(name)]);

/// `declared` is undefined for a table that this member's program lacks.
function describeRule(table, { name, kind, target, cascade, group, sums }, declared, caller) {
  if (kind === 'check') return 'A check of each row';
  const { fields = [], summed = [], in_key: isInKey } = named(declared?.rules, name) ?? {};
  if (kind === 'reference') {
    const from = named(declared?.indexes, name)?.fields ?? fields;
    return [
      ['Refers to ', link(schemaOf(target), showText(target))],
      from.length > 0 ? [' by ', fieldNames(from)] : isInKey && ' by its key',
      cascade && ', and is removed with it',
    ];
  }
  const total = `The count${sums > 0 ? ` and ${counted(sums, 'sum')}` : ''} of ${group ? 'each group' : 'all rows'}`;
  return [
    caller.sql ? link(selectAll(`${table.name}.${name}`), total) : total,
    fields.length > 0 && [', by ', fieldNames(fields)],
    summed.length > 0 && [', adding up ', fieldNames(summed)],
  ];
}

function describeSteps(steps, { member }) {
  const progress = ({ state, rows_done: done, rows_total: total }) =>
    state === 'running' ? `running, at ${done.toLocaleString('en')} of ${counted(total, 'row')}` : state;
  const advice = steps.some(({ state }) => state === 'failed') ? ['To see why', 'status'] : ['To run it', 'migrate'];
  return (
    steps.length > 0 &&
    el(
      'div.outcome',
      { id: 'migration' },
      el('p', el('b', 'The migration is not done.'), ' The tables below are as they are stored now.'),
      el('ul', steps.map((step) => el('li', showText(step.description, true), ' ', sign(progress(step))))),
      member && note(advice[0], ': ', el('code.suggested', runnable(`flotilla ${advice[1]}`, member))),
    )
  );
}

function describeFeatures(features) {
  const stateOf = ({ is_on: isOn, waits_for: awaited }) => (isOn ? 'On' : `Off${awaited && `, and waits for ${awaited}`}`);
  const lines = features.map((feature) => [el('dt', showText(feature.name)), el('dd', stateOf(feature))]);
  return lines.length > 0 && el('article', { id: 'features' }, el('h2', 'Features'), el('dl.fields', lines));
}

function describeTable(table, declared, { tables, caller }) {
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
        table.isConverting ? 'The rows are being converted by the edit ' : 'The newest edit of the rows is ',
        el('code', table.layout),
        '.',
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
              named(declared?.indexes, name) && [fieldNames(named(declared.indexes, name).fields), ' '],
              el('code', typeName(key)),
              signIf(unique, 'unique'),
              signIf(named(declared?.indexes, name)?.sparse, 'sparse'),
              signIf(!ready, 'not ready'),
            ]),
          ),
          part(
            'Rules',
            table.rules.map((rule) => [
              showText(rule.name),
              describeRule(table, rule, declared, caller),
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

export async function schemaView(view, catalog, signal) {
  const program = await ask('/status/declarations', { signal });
  const tables = catalog.tables.filter(({ name, isInternal }) => typeof name === 'string' && !isInternal);
  const shown = tables.filter(({ name }) => !view.name || name === view.name);
  return [
    chooser('Tables', tables, view.name, schemaOf),
    el(
      'section',
      el('h1', 'Schema'),
      describeSteps(program.steps.filter(({ table }) => !view.name || table === view.name), catalog.caller),
      shown.length > 0
        ? shown.map((table) => describeTable(table, named(program.tables, table.name), catalog))
        : note(whyMissing(catalog, 'table', view.name)),
      !view.name && describeFeatures(program.features),
    ),
  ];
}
