// What the caller may use: tables, queries and commands, and the lists to choose from them.
import { link } from './address.js';
import { el } from './elements.js';
import { answerMs, ask } from './requests.js';
import { parseType, textType } from './types.js';
import { showText, sign } from './values.js';

function declaredTable({ name, layout, previous_row: previous, indexes, rules = [], meanings, ...stored }) {
  const { key, row } = meanings ?? stored;
  return {
    name,
    layout,
    rules,
    isDeclared: true,
    isConverting: Boolean(previous),
    key: parseType(key),
    row: parseType(row),
    indexes: indexes.map((index) => ({ ...index, key: parseType(index.meaning ?? index.key) })),
  };
}

export const plainTable = (name) => ({ name, key: textType, row: textType, indexes: [], rules: [] });

function tablesOf(declared, stored) {
  const sizes = new Map(stored.map(({ name, rows }) => [name, rows]));
  const owned = new Set(
    declared.flatMap(({ name, indexes, rules }) => [
      name,
      ...[...indexes, ...rules.filter(({ kind }) => kind === 'total')].map((part) => `${name}.${part.name}`),
    ]),
  );
  const plain = [...sizes.keys()].filter((name) => !owned.has(name)).map(plainTable);
  return [...declared, ...plain]
    .map((table) => ({ ...table, size: sizes.get(table.name) ?? 0, isInternal: /^(flotilla|redis):/.test(table.name) }))
    .sort((one, other) => one.isInternal - other.isInternal || (one.name < other.name ? -1 : 1));
}

function functionOf({ name, typed, names, meanings, ...stored }) {
  const { parameters, result } = meanings ?? stored;
  return {
    name,
    parameters: typed ? parameters.map((type, i) => ({ ...parseType(type), label: names?.[i] })) : undefined,
    result: result ? parseType(result) : undefined,
  };
}

/// Needs no leader.
export async function loadCatalog(end) {
  const signal = AbortSignal.any([end, AbortSignal.timeout(answerMs)]);
  const caller = await ask('/status/caller', { signal }); // alone, so that a browser asks only once for another token
  const [schema, stored] = await Promise.all(
    ['/schema', '/tables'].map((path) => ask(`${path}?consistency=local`, { signal })),
  );
  return {
    caller,
    tables: tablesOf(schema.tables.map(declaredTable), stored),
    queries: schema.queries.map(functionOf),
    commands: schema.commands
      .filter(({ name }) => !/^redis($|_)/.test(name))
      .map((command) => ({
        ...functionOf(command),
        isInternal: /^(__|flotilla:|import:|import_duplicates$)/.test(command.name),
      }))
      .sort((one, other) => !one.parameters - !other.parameters),
  };
}

/// Says why the catalog lacks something. A token is not told whether it exists.
export function whyMissing({ caller }, kind, name) {
  const flag = kind === 'table' ? 'read' : kind;
  if (!caller.name) return name ? ['There is no ', kind, ' “', showText(name), '”.'] : `There is no ${kind} yet.`;
  return [
    `There is no ${kind} `,
    name && ['“', showText(name), '” '],
    `that your token may ${kind === 'table' ? 'read' : 'run'}. `,
    'It needs the permission ',
    el('code', `--${flag} NAME`),
    '.',
  ];
}

/// `viewOf` returns the view to which a name leads.
export function chooser(label, items, chosen, viewOf) {
  const entry = ({ name, size }) =>
    el(
      'li',
      typeof name !== 'string'
        ? sign('a name that is not UTF-8')
        : link(viewOf(name), [showText(name), ' ', size !== undefined && el('small', size.toLocaleString('en'))], {
            id: `choose-${encodeURIComponent(name)}`,
            ariaCurrent: name === chosen ? 'page' : null,
          }),
    );
  const internal = items.filter(({ isInternal }) => isInternal);
  return (
    items.length > 0 &&
    el(
      'nav',
      { id: 'list', ariaLabel: label },
      el('ul', items.filter(({ isInternal }) => !isInternal).map(entry)),
      internal.length > 0 &&
        el(
          'details',
          { open: internal.some(({ name }) => name === chosen) },
          el('summary', 'Internal'),
          el('ul', internal.map(entry)),
        ),
    )
  );
}
