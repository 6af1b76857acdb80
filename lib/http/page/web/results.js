// Shows the result of a query, a statement or a command.
import { el, fill } from './elements.js';
import { cellsOf, columnsOf, fieldList, grid, keepingPlaces } from './grid.js';
import { fieldOf, parseExactly } from './json.js';
import { askExactly, follow } from './requests.js';
import { required } from './types.js';
import { showText, showValue } from './values.js';

export function showResult(node, optionalType) {
  const type = required(optionalType);
  const [item] = type?.parts ?? [];
  if (['list', 'set'].includes(type?.kind) && ['struct', 'tuple'].includes(item.kind) && node?.items?.length > 0) {
    return grid(
      columnsOf(item, 'value'),
      node.items.map((row) => cellsOf(row, item)),
    );
  }
  if (type?.kind === 'struct' && node?.open === '{') {
    return fieldList(type.parts.map((part) => [part.name, showResult(fieldOf(node, part.name), part)]));
  }
  return el('div.value', showValue(node, type, true));
}

/// The answer to the newest run of a query or a statement.
export class Answer {
  #outcome = el('p', { id: 'outcome', role: 'status' });
  #result = el('div', { id: 'result' });
  #running;
  #subject;
  #show;
  #heartbeatMs;
  element = el('div', { id: 'answer' }, this.#outcome, this.#result);

  /// `show` turns a result into elements. `signal` ends the last run.
  constructor(show, caller, signal) {
    this.#heartbeatMs = caller.heartbeat_ms;
    this.#show = show;
    signal.addEventListener('abort', () => this.#running?.abort());
  }

  say(state, sentence) {
    this.element.dataset.state = state;
    fill(this.#outcome, sentence);
    if (state === 'failed') fill(this.#result);
  }

  /// `prepare` returns the request's `path` and its `body`, or throws why there is none. The form may
  /// change while the result stays, so it also returns the `subject`, which is the arguments or the statement.
  async run(prepare, isLive) {
    this.#running?.abort();
    const { signal } = (this.#running = new AbortController());
    let of;
    const take = (answer) => {
      this.say('fresh', [isLive && 'Live. ', 'The result ', of, `as of log entry ${fieldOf(answer, 'index').word}:`]);
      keepingPlaces(this.#result, () => fill(this.#result, this.#show(fieldOf(answer, 'result'))));
    };
    const hear = (kind, data) => {
      if (kind === 'result') take(parseExactly(data));
      if (kind === 'failure') this.say('failed', JSON.parse(data).error);
      if (kind === 'lost')
        this.say('stale', ['Disconnected, so this result ', of, 'may be out of date. The page reconnects by itself.']);
    };
    try {
      const { path, body, subject } = prepare();
      of = subject && ['for ', el('code', showText(subject)), ' '];
      const request = { method: 'POST', body, signal };
      this.say('stale', 'Waiting for the result.');
      if (subject !== this.#subject) fill(this.#result);
      this.#subject = subject;
      if (isLive) await follow(`${path}${path.includes('?') ? '&' : '?'}watch`, { ...request, heartbeatMs: this.#heartbeatMs }, hear);
      else take(await askExactly(path, request));
    } catch (error) {
      if (!signal.aborted) this.say('failed', error.message);
    }
  }
}
