// The view that runs a command. Its URL has only the command's name, so a link can neither run it nor fill in its form.
import { argumentsEditor } from './arguments.js';
import { attempt, forget, newCall, unsettledCall } from './calls.js';
import { chooser, whyMissing } from './catalog.js';
import { button, el, fill, form, note } from './elements.js';
import { showResult } from './results.js';
import { runnable, shellWord } from './spelling.js';
import { textType, typeName } from './types.js';
import { showText } from './values.js';

const panels = new Map(); // a form and its outcome outlive a look at another view

const sentences = {
  waiting: ['Waiting for the outcome.'],
  done: ['Done.', 'The command has run once.'],
  unchanged: ['Done, without a change.', 'The command has run once, and found that its condition does not hold.'],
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

/// The first click of a double click may bring an answer, and so another button, before the second one.
function holdSecondClick(event) {
  if (event.detail < 2 || !event.target.matches('button')) return;
  event.stopPropagation();
  event.preventDefault();
}

function commandPanel(command, caller) {
  let call = unsettledCall(command.name);
  const editor = argumentsEditor(command.parameters, call?.body);
  const submit = el('button.primary', 'Run command');
  const fields = el('fieldset', editor.element, el('div.actions', submit, editor.toggle));
  const outcome = el('div.outcome', { id: 'outcome', role: 'status' });
  const another = el('div.actions', button('Prepare another call', unlock));

  // The outcome stays until the next call, and names its arguments, because the form may have others by then.
  function show({ state = '', message, result, body = call?.body } = {}) {
    fields.disabled = state === 'waiting' || state === 'unknown';
    submit.disabled = state === 'done';
    outcome.dataset.state = state;
    // Only a standard command has a type for its result, but none for its parameters.
    const [lead, sentence] = sentences[!command.parameters && result?.word === 'false' ? 'unchanged' : state] ?? [];
    fill(
      outcome,
      state && [
        el('p', el('b', lead), ' ', sentence),
        message && el('p.value', message),
        result &&
          (command.result || !command.parameters) &&
          el('div', el('small', 'Result'), el('div', { id: 'result' }, showResult(result, command.result ?? textType))),
        body && body !== '[]' && note('Arguments ', el('code', showText(body))),
        state === 'done' && another,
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
  function unlock() {
    submit.disabled = false;
    another.remove();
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
      show({ state: 'failed', message, body: '' });
    }
  }

  fields.addEventListener('keydown', holdEnter, { capture: true });
  editor.element.addEventListener('input', unlock);
  if (call) show({ state: 'unknown', message: 'This call was sent before the page was loaded again.' });
  const usage = !command.parameters && standardArguments.get(command.name);
  const panel = el(
    'section',
    el('h1', showText(command.name)),
    el('div.suspensions'),
    usage && note('The standard command takes ', el('code', usage)),
    command.result && note('Returns ', el('code', typeName(command.result))),
    form('call', run, fields),
    outcome,
  );
  panel.addEventListener('click', holdSecondClick, { capture: true });
  return panel;
}

function suspensionOf({ command, caller }, member) {
  return el(
    'p.failure',
    ['The command ', el('code', showText(command)), ' is suspended', caller && [' for ', showText(caller)]],
    [', so its calls fail. To accept them again: ', el('code.suggested', runnable(`flotilla resume ${shellWord(command)}`, member))],
  );
}

export function commandsView({ name }, catalog) {
  const list = chooser('Commands', catalog.commands, name, (other) => ({ tab: 'commands', name: other }));
  const command = catalog.commands.find((one) => one.name === name);
  const { suspended, member } = catalog.caller;
  const suspensions = suspended.filter((one) => !command || one.command === name).map((one) => suspensionOf(one, member));
  if (!command) {
    const text =
      name || !list
        ? whyMissing(catalog, 'command', name)
        : 'Choose a command. It changes the data of the whole cluster.';
    return [list, el('section', el('h1', 'Commands'), note(text), suspensions)];
  }
  const key = JSON.stringify([command, catalog.caller.name]);
  if (!panels.has(key)) panels.set(key, commandPanel(command, catalog.caller));
  fill(panels.get(key).querySelector('.suspensions'), suspensions);
  return [list, panels.get(key)];
}
