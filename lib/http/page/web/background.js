// The view of what the cluster does by itself: timers, jobs and leases.
import { link } from './address.js';
import { pager, readFromCluster } from './answers.js';
import { counted, el, note } from './elements.js';
import { cell } from './grid.js';
import { fieldOf, stringOf } from './json.js';
import { countCell, durationCell, listing, refreshable, textCell } from './listings.js';
import { askExactly } from './requests.js';
import { runnable, timeText } from './spelling.js';
import { sign } from './values.js';

const textOf = (item, name) => stringOf(fieldOf(item, name));
const numberOf = (item, name) => Number(fieldOf(item, name).word);
const text = (name) => (item) => textCell(textOf(item, name));
const time = (name) => (item) => textCell(timeText(numberOf(item, name) / 1000));
const duration = (name) => (item) => durationCell(numberOf(item, name));

// Ids of timers differ at their ends.
const timerId = (timer) => ({
  show: (isFull) => el('code', isFull ? textOf(timer, 'id') : `…${textOf(timer, 'id').slice(-20)}`),
});

function argumentsOf(timer) {
  const node = fieldOf(timer, 'arguments');
  return node.items ? cell(node) : { show: () => sign('too large to show') };
}

const jobState = (job) => textCell(textOf(job, 'failure') ? `failed: ${textOf(job, 'failure')}` : 'running');
const holder = (lease) => (textOf(lease, 'holder') ? text('holder')(lease) : { show: () => sign('full access') });

// `actions` returns the words after `flotilla timers` that an operator can run for an item.
const lists = {
  failed: {
    title: 'Failed timers',
    thing: 'timer',
    columns: { command: text('command'), error: text('message'), failed: time('failed_us'), arguments: argumentsOf, id: timerId },
    actions: (timer) => ['retry', 'drop'].map((action) => [action, textOf(timer, 'id')]),
  },
  waiting: {
    title: 'Waiting timers',
    thing: 'timer',
    columns: { command: text('command'), due: time('due_us'), arguments: argumentsOf, id: timerId },
    actions: (timer) => [['cancel', textOf(timer, 'id')]],
  },
  jobs: {
    title: 'Jobs',
    thing: 'job',
    columns: { id: text('id'), command: text('command'), rows: (job) => countCell(numberOf(job, 'rows_done')), state: jobState },
    actions: (job) =>
      (textOf(job, 'failure') ? ['retry', 'drop'] : ['cancel']).map((action) => [action, textOf(job, 'timer')]),
  },
  leases: {
    title: 'Leases',
    thing: 'lease',
    columns: { id: text('id'), holder, lifetime: duration('lifetime_us'), left: duration('left_us') },
  },
};

function showList(name, page, view, { member }) {
  const { title, thing, columns, actions } = lists[name];
  const { items } = fieldOf(page, 'items');
  const commandsOf = (item) =>
    (actions?.(item) ?? []).map(([action, id]) => [
      `to ${action} it`,
      el('code.suggested', runnable(`flotilla timers ${action} ${id}`, member)),
    ]);
  const rows = items.map((item) =>
    Object.assign(Object.values(columns).map((cellOf) => cellOf(item)), { more: () => commandsOf(item) }),
  );
  const next = fieldOf(page, 'has_more').word === 'true' && textOf(items.at(-1), 'id');
  const total = `${fieldOf(page, 'is_total_exact').word === 'true' ? '' : 'at least '}${counted(numberOf(page, 'total'), thing)}`;
  const turns = [
    ['First', view[name] && { ...view, [name]: '' }],
    ['Next', next && { ...view, [name]: next }],
  ];
  return el(
    'div.list',
    { id: name },
    listing(title, Object.keys(columns), rows),
    (rows.length > 0 || view[name]) &&
      el(
        'div.heading',
        note(`${rows.length} of ${total}.`, actions && ' Open a row to get its commands.'),
        (view[name] || next) && pager(`Pages of ${title}`, turns, `${name}-`),
      ),
  );
}

export async function timersView(view, catalog, signal) {
  const query = new URLSearchParams(Object.keys(lists).filter((name) => view[name]).map((name) => [name, view[name]]));
  if (view.local) query.set('consistency', 'local');
  const shown = async () => {
    const answer = await askExactly(`/status/timers?${query}`, { signal });
    return [
      note(
        `As of log entry ${fieldOf(answer, 'index').word}`,
        view.local && [', from this member’s copy, which may be out of date. ', link({ ...view, local: '' }, 'Ask the leader')],
        '.',
      ),
      Object.keys(lists).map((name) => showList(name, fieldOf(answer, name), view, catalog.caller)),
    ];
  };
  return refreshable('Timers', await readFromCluster(shown(), view, signal));
}
