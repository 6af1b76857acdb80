// The view of the application's calls on this member.
import { el, note } from './elements.js';
import { countCell, durationCell, listing, numberCell, refreshable, textCell } from './listings.js';
import { ask } from './requests.js';
import { timeOfDayText, timeText } from './spelling.js';

const isOwn = ({ kind, name }) =>
  kind === 'route' ? /^\w+ \/($|status\b|schema$|tables$)/.test(name) : /^(__|flotilla:)/.test(name);

function callsListing(title, calls) {
  return listing(
    title,
    ['name', 'calls', 'failures', 'median', 'p99', 'longest', 'total', 'kind'],
    calls.map(({ kind, name, failures, time }) => [
      textCell(name),
      countCell(time.count),
      countCell(failures),
      ...[time.p50_us, time.p99_us].map((us) => (time.recent_count > 0 ? durationCell(us) : numberCell('–'))),
      ...[time.longest_us, time.sum_us].map(durationCell),
      textCell(kind),
    ]),
  );
}

export async function callsView(view, catalog, signal) {
  const { calls, recent_failures: failures } = await ask('/status/calls', { signal });
  calls.sort((one, other) => other.time.sum_us - one.time.sum_us);
  return refreshable(
    'Calls',
    note(
      `As of ${timeOfDayText(Date.now())}. The median and p99 cover the last minute, and the other figures count since this `,
      'member started. It runs all commands, but only the queries and routes that it is asked for.',
    ),
    el('div.list', { id: 'calls' }, callsListing('By total time', calls.filter((call) => !isOwn(call)))),
    listing(
      'Recent failures',
      ['name', 'error', 'time', 'log entry', 'kind'],
      failures.map(({ time_ms: ms, kind, name, error, index }) => [
        textCell(name),
        textCell(error),
        textCell(timeText(ms)),
        numberCell(index ? String(index) : ''),
        textCell(kind),
      ]),
      note(
        'Only the caller gets the message of a failure, because it may quote data. For a command, the subcommand ',
        el('code', 'explain'),
        ' shows it from the log entry, in a copy of a data directory or in an archive.',
      ),
    ),
    el('details', el('summary', 'Calls of the console and the library'), callsListing('Internal', calls.filter(isOwn))),
  );
}
