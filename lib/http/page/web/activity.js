// The views of what the application does: its calls, and its timers.
import { button, el, note } from './elements.js';
import { cell, grid } from './grid.js';
import { fieldOf, stringOf } from './json.js';
import { ask, askExactly } from './requests.js';
import { showText, sign } from './values.js';

const textCell = (text) => ({ show: (isFull) => showText(text, isFull) });
const numberCell = (text) => ({ isNumeric: true, show: () => text });
const countCell = (count) => numberCell(count.toLocaleString('en'));
const durationCell = (us) => numberCell(us < 1000 ? `${us.toFixed(1)} µs` : `${(us / 1000).toFixed(1)} ms`);

// A timer may be due later than any Date can express.
function timeCell(ms) {
  const date = new Date(ms);
  return textCell(date.getUTCFullYear() < 10000 ? date.toISOString().slice(0, 19).replace('T', ' ') : 'never');
}

function listing(title, names, rows, remark) {
  const columns = names.map((name) => ({ name }));
  return [el('h2.listing', title), rows.length > 0 ? [grid(columns, rows), remark && note(remark)] : note('None.')];
}

function refreshable(title, ...children) {
  const refresh = button('Refresh', () => dispatchEvent(new PopStateEvent('popstate')));
  return el('section', el('div.heading', el('h1', title), Object.assign(refresh, { id: 'refresh' })), children);
}

export async function callsView(view, catalog, signal) {
  const { calls, recent_failures: failures } = await ask('/status/calls', { signal });
  calls.sort((one, other) => other.time.sum_us - one.time.sum_us);
  return refreshable(
    'Calls',
    note('Since this member started. It runs all commands, but only the queries and routes that it is asked for.'),
    listing(
      'By total time',
      ['kind', 'name', 'calls', 'failures', 'median', 'p99', 'longest', 'total'],
      calls.map(({ kind, name, failures: failed, time }) => [
        textCell(kind),
        textCell(name),
        countCell(time.count),
        countCell(failed),
        [time.p50_us, time.p99_us, time.longest_us, time.sum_us].map(durationCell),
      ].flat()),
    ),
    listing(
      'Recent failures',
      ['time (UTC)', 'kind', 'name', 'error', 'log entry'],
      failures.map(({ time_ms: ms, kind, name, error, index }) => [
        timeCell(ms),
        textCell(kind),
        textCell(name),
        textCell(error),
        numberCell(index ? String(index) : ''),
      ]),
    ),
  );
}

export async function timersView(view, catalog, signal) {
  const timers = await askExactly('/status/timers', { signal });
  const text = (timer, name) => textCell(stringOf(fieldOf(timer, name)));
  const time = (timer, name) => timeCell(Number(fieldOf(timer, name).word) / 1000);
  const argumentsOf = (timer) => {
    const node = fieldOf(timer, 'arguments');
    return node.items ? cell(node) : { show: () => sign('too large to show') };
  };
  const hasMore = (name) => fieldOf(timers, name).word === 'true';
  const all = (name) => fieldOf(timers, name).items;
  return refreshable(
    'Timers',
    listing(
      'Failed',
      ['failed (UTC)', 'command', 'arguments', 'error', 'id'],
      all('failed').map((timer) => [
        time(timer, 'failed_us'),
        text(timer, 'command'),
        argumentsOf(timer),
        text(timer, 'message'),
        text(timer, 'id'),
      ]),
      [
        hasMore('more_failed') && ['These are the earliest, and ', el('code', 'flotilla timers failed'), ' lists all. '],
        ['To run one again: ', el('code', 'flotilla timers retry ID')],
      ],
    ),
    listing(
      'Waiting',
      ['due (UTC)', 'command', 'arguments', 'id'],
      all('waiting').map((timer) => [
        time(timer, 'due_us'),
        text(timer, 'command'),
        argumentsOf(timer),
        text(timer, 'id'),
      ]),
      hasMore('more_waiting') && ['These are the earliest, and ', el('code', 'flotilla timers'), ' lists all.'],
    ),
  );
}
