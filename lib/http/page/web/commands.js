// The view that runs a command. Its URL has only the command's name, so a link can neither run it nor fill in its form.
import { argumentsEditor } from './arguments.js';
import { attempt, forget, newCall, unsettledCall } from './calls.js';
import { chooser, whyMissing } from './catalog.js';
import { button, el, fill, form, note } from './elements.js';
import { showResult } from './results.js';
import { textType, typeName } from './types.js';
import { showText } from './values.js';

const panels = new Map(); // a form and its outcome outlive a look at another view

const sentences = {
  waiting: ['Waiting for the outcome.'],
  done: ['Done.', 'The command has run once.'],
  failed: ['Failed.', 'Nothing was changed.'],
  unknown: [
    'The outcome is unknown.',
    'The command may have taken effect, or may still do so. A retry never runs it a second time.',
  ],
};

// These commands have no types that would say it.
const standardArguments = new Map(
  Object.entries({
    put: '["table", "key", "value"]',
    put_if_absent: '["table", "key", "value"]',
    remove: '["table", "key"]',
    compare_and_swap: '["table", "key", "expected", "new"]',
    compare_and_remove: '["table", "key", "expected"]',
  }),
);

/// A mere Enter must not send a form that is half filled in.
function holdEnter(event) {
  if (event.key !== 'Enter' || !event.target.matches('input, select, textarea')) return;
  event.stopPropagation();
  if (!event.target.matches('textarea')) event.preventDefault();
}

function commandPanel(command, caller) {
  let call = unsettledCall(command.name);
  const editor = argumentsEditor(command.parameters, call?.body);
  const submit = el('button.primary', 'Run command');
  const fields = el('fieldset', editor.element, el('div.actions', submit, editor.toggle));
  const outcome = el('div.outcome', { id: 'outcome', role: 'status' });

  function show({ state = '', message, result } = {}) {
    fields.disabled = state === 'waiting' || state === 'unknown';
    submit.disabled = state === 'done'; // the second half of a double click may come after the answer
    outcome.dataset.state = state;
    fill(
      outcome,
      state && [
        el('p', el('b', sentences[state][0]), ' ', sentences[state][1]),
        message && el('p.value', message),
        result &&
          (command.result || !command.parameters) &&
          el('div', el('small', 'Result'), el('div', { id: 'result' }, showResult(result, command.result ?? textType))),
        state === 'done' &&
          el(
            'div.actions',
            button('Prepare another call', () => show()),
          ),
        state === 'unknown' &&
          el(
            'div.actions',
            button('Retry', () => send(true)),
            button('Give up', giveUp),
            note('Request id ', el('code', call.id)),
          ),
      ],
    );
    if (state) outcome.scrollIntoView({ block: 'nearest' });
  }
  function giveUp() {
    forget(call);
    show();
    fill(outcome, note('The last call may have taken effect. Check the data before you run the command again.'));
  }
  async function send(isRetry) {
    show({ state: 'waiting' });
    show(await attempt(call, isRetry));
  }
  function run() {
    try {
      call = newCall(command.name, editor.read(), caller);
      send(false);
    } catch ({ message }) {
      show({ state: 'failed', message });
    }
  }

  fields.addEventListener('keydown', holdEnter, { capture: true });
  editor.element.addEventListener('input', () => submit.disabled && show());
  if (call) show({ state: 'unknown', message: 'This call was sent before the page was loaded again.' });
  const usage = !command.parameters && standardArguments.get(command.name);
  return el(
    'section',
    el('h1', showText(command.name)),
    usage && note('The standard command takes ', el('code', usage)),
    command.result && note('Returns ', el('code', typeName(command.result))),
    form('call', run, fields),
    outcome,
  );
}

export function commandsView({ name }, catalog) {
  const list = chooser('Commands', catalog.commands, name, (other) => ({ tab: 'commands', name: other }));
  const command = catalog.commands.find((one) => one.name === name);
  if (!command) {
    const text =
      name || !list
        ? whyMissing(catalog, 'command', name)
        : 'Choose a command. It changes the data of the whole cluster.';
    return [list, el('section', el('h1', 'Commands'), note(text))];
  }
  const key = JSON.stringify([command, catalog.caller]);
  if (!panels.has(key)) panels.set(key, commandPanel(command, catalog.caller));
  return [list, panels.get(key)];
}
