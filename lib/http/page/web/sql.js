// The view that runs SQL.
import { isOwnView, remember } from './address.js';
import { chooser } from './catalog.js';
import { checkbox, counted, el, form, note, textArea } from './elements.js';
import { cell, grid } from './grid.js';
import { fieldOf, stringOf } from './json.js';
import { Answer } from './results.js';
import { textType } from './types.js';

let editor; // its text outlives a look at another view

export const selectAll = (table) => ({
  tab: 'sql',
  statement: `SELECT * FROM "${table.replaceAll('"', '""')}" LIMIT 100`,
});

function showRows(result) {
  const columns = fieldOf(result, 'columns').items.map((name) => ({ name: stringOf(name) ?? '' }));
  const rows = fieldOf(result, 'rows').items.map(({ items }) => items.map((value) => cell(value, textType)));
  return [grid(columns, rows), note(counted(rows.length, 'row'))];
}

export function sqlView(view, { caller, tables }, signal) {
  if (!caller.sql)
    return el(
      'section',
      el('h1', 'SQL'),
      note('Your token may not run SQL. It needs the permission ', el('code', '--sql'), '.'),
    );
  const value = view.statement ?? editor?.value ?? '';
  editor = textArea(
    { id: 'statement', ariaLabel: 'Statement', placeholder: 'SELECT * FROM flotilla_tables', value },
    (event) => event.ctrlKey || event.metaKey,
  );
  const answer = new Answer(showRows, caller, signal);
  const run = () =>
    answer.run(() => {
      const statement = (editor.value ||= editor.placeholder);
      remember({ tab: 'sql', statement, live: live.checked && 'yes' });
      return { path: '/sql?timeout=60s', body: JSON.stringify({ sql: statement }) };
    }, live.checked);
  const live = checkbox({ checked: Boolean(view.live), onchange: run });
  if (view.statement && isOwnView()) run();
  else if (view.statement) answer.say('stale', 'This statement comes from a link. Read it, and then press Run.');
  return [
    chooser(
      'Tables',
      tables.filter(({ isInternal }) => !isInternal).map(({ name }) => ({ name })),
      undefined,
      selectAll,
    ),
    el(
      'section',
      el('h1', 'SQL'),
      form(
        'statement',
        run,
        editor,
        el(
          'div.actions',
          el('button.primary', 'Run'),
          el('label', live, ' Follow live'),
          note('Read-only. Ctrl+Enter runs it too.'),
        ),
      ),
      answer.element,
    ),
  ];
}
