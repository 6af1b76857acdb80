// The view that runs SQL.
import { isOwnView, remember } from './address.js';
import { chooser } from './catalog.js';
import { button, checkbox, counted, el, form, note, textArea } from './elements.js';
import { cell, grid } from './grid.js';
import { fieldOf, stringOf } from './json.js';
import { Answer } from './results.js';
import { textType } from './types.js';

const draftKey = 'flotilla draft';
let editor; // its text outlives a look at another view
let given = ''; // the last text that the editor has got from a view, or that was run

addEventListener('pagehide', () => {
  if (editor) sessionStorage.setItem(draftKey, editor.value === given ? '' : editor.value);
});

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
  // Only the user may replace a draft, because the history does not have it.
  const typed = editor?.value ?? sessionStorage.getItem(draftKey) ?? '';
  const hasDraft = typed.trim() && typed !== given;
  if (!hasDraft) given = view.statement ?? typed;
  const value = hasDraft ? typed : given;
  editor = textArea(
    { id: 'statement', ariaLabel: 'Statement', placeholder: 'SELECT * FROM flotilla_tables', value },
    (event) => event.ctrlKey || event.metaKey,
  );
  const answer = new Answer(showRows, caller, signal);
  const runStatement = (statement) =>
    answer.run(() => {
      remember({ tab: 'sql', statement, live: live.checked && 'yes' });
      return { path: '/sql?timeout=60s', body: JSON.stringify({ sql: statement }), subject: statement };
    }, live.checked);
  const run = () => runStatement((given = editor.value ||= editor.placeholder));
  const live = checkbox({ checked: Boolean(view.live), onchange: run });
  const takeLinked = () => {
    given = editor.value = view.statement;
    answer.say('stale', 'This statement comes from a link. Read it, and then press Run.');
  };
  if (view.statement && isOwnView()) runStatement(view.statement);
  else if (view.statement && !hasDraft) takeLinked();
  else if (view.statement)
    answer.say('stale', el('span.actions', 'This link has a statement.', button('Replace the draft with it', takeLinked)));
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
