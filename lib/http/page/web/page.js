// Messages come in, `seen` changes, and render() makes the page say what `seen` says.
import { Refusal, follow } from './requests.js';
import { durationText, runnable, sizeText, timeOfDayText as clock } from './spelling.js';

const shown_ms = 600e3;   // length of the charts' time axis
const silence_ms = 3500;  // no message for this long means silent: for members, and for this page's own stream

const seen = {
  status: null,  // the newest "status" message
  samples: [],   // one a second, oldest first
  heard: 0,      // when the newest pulse came, by this machine's clock
  skew: 0,       // the member's clock minus this machine's
  cursor: null,  // the moment at which the charts are read; null means now
  refusal: null, // why the member does not tell this token its status
};

const now = () => Date.now() + seen.skew;
const stale = () => Date.now() - seen.heard > silence_ms;
const $ = (id) => document.getElementById(id);

// ---- markup: interpolated values are escaped, unless they are markup themselves

class Markup {
  constructor(text) { this.text = text; }
}

function escape(value) {
  if (value instanceof Markup) return value.text;
  if (Array.isArray(value)) return value.map(escape).join('');
  if (value == null || value === false) return '';
  return String(value).replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt()};`);
}

const html = (parts, ...values) => new Markup(String.raw({ raw: parts }, ...values.map(escape)));

const forHere = (command) => runnable(command, seen.status?.here);

// Commands in the sentences of a member stand in backquotes.
const prose = (text) => String(text).split('`').map((part, i) => i % 2 ? html`<code>${forHere(part)}</code>` : part);

function show(id, markup) {
  const template = document.createElement('template');
  template.innerHTML = markup.text;
  patch($(id), template.content);
}

// Makes `old` like `next` and touches only what differs, so that focus and selected text survive.
function patch(old, next) {
  const before = [...old.childNodes];
  const after = [...next.childNodes];
  after.forEach((node, i) => {
    const there = before[i];
    if (!there) {
      old.append(node);
    } else if (there.nodeName !== node.nodeName) {
      there.replaceWith(node);
    } else if (node.nodeType !== Node.ELEMENT_NODE) {
      if (there.data !== node.data) there.data = node.data;
    } else {
      for (const { name } of [...there.attributes]) {
        if (!node.hasAttribute(name)) there.removeAttribute(name);
      }
      for (const { name, value } of node.attributes) {
        if (there.getAttribute(name) !== value) there.setAttribute(name, value);
      }
      patch(there, node);
    }
  });
  before.slice(after.length).forEach((node) => node.remove());
}

// ---- numbers

const none = '–';
const count = (number) => number == null ? none : Math.round(number).toLocaleString('en');
const latency = (us) => us == null ? none : durationText(us);
const bytes = (number) => number == null ? none : sizeText(number);

// "41 s", "3 min", "6 d"
function span(ms) {
  const [unit, size] = [['d', 86400e3], ['h', 3600e3], ['min', 60e3]].find(([, size]) => ms >= size) ?? ['s', 1e3];
  return `${Math.floor(Math.max(ms, 0) / size)}\u202f${unit}`;
}

// ---- is it fine? The member decides, in the same words as `flotilla status`; the page only notices a broken stream

// International signal flags. Their patterns differ, so they also work without colour.
const [white, blue, red, yellow] = ['#fff', '#1b4f9c', '#c9202c', '#f6c022'];
const area = (colour, path) => `<path fill="${colour}" d="${path}"/>`;
const field = (colour) => area(colour, 'M0 0h15v15H0z');
const flags = {
  healthy: ['C: affirmative', field(blue) + area(white, 'M0 3h15v9H0z') + area(red, 'M0 6h15v3H0z')],
  degraded: ['O: man overboard', field(yellow) + area(red, 'M0 0h15v15z')],
  unavailable: ['V: I require assistance', field(white) +
    area(red, 'M0 0h2.4l5.1 5.1L12.6 0H15v2.4L9.9 7.5l5.1 5.1V15h-2.4L7.5 9.9 2.4 15H0v-2.4l5.1-5.1L0 2.4z')],
  empty: ['K: I wish to communicate with you', field(blue) + area(yellow, 'M0 0h7.5v15H0z')],
  limited: ['L: stop your vessel', field(yellow) + area('#14202c', 'M7.5 0H15v7.5H0V15h7.5z')],
  stale: ['X: watch for my signals', field(white) + area(blue, 'M6 0h3v6h6v3H9v6H6V9H0V6h6z')],
};

// Only the first sentence of a long problem fits into a headline.
function withShortHeadline({ sentence, next, ...rest }) {
  const end = sentence.length > 120 ? sentence.indexOf('. ') + 1 : 0;
  return { ...rest, sentence: end ? sentence.slice(0, end) : sentence, next: end ? `${sentence.slice(end + 1)} ${next}` : next };
}

function verdict() {
  const { status, refusal } = seen;
  if (refusal) {
    const [lead, sentence] = refusal.status === 401
      ? ['No access.', 'Reload the page to enter another token.']
      : ['Limited view.', 'Your token may not see the state of the cluster. The other views show what it may use.'];
    return { state: 'limited', lead, sentence, next: `${refusal.message.replace(/^./, (first) => first.toUpperCase())}.` };
  }
  if (!status) return { state: 'stale', lead: 'Connecting.', next: 'Waiting for the first message of this member.' };
  if (!stale()) return withShortHeadline(status.verdict);

  const others = status.members.filter((member) => member.works && member.address !== status.here);
  const links = others.map(({ address }, i) => html`${i > 0 && ', '}<a href="//${address}/">${address}</a>`);
  return {
    state: 'stale',
    lead: `No data since ${clock(seen.heard + seen.skew)}.`,
    sentence: `${status.here} has been silent for ${span(Date.now() - seen.heard)}.`,
    next: html`It last said: “${status.verdict.lead} ${prose(status.verdict.sentence)}” Everything below dates from
      then. This page reconnects by itself. ${others.length > 0 && html`You can also ask a member that worked then: ${links}.`}`,
  };
}

function renderVerdict() {
  const { status } = seen;
  const { state, lead, sentence, next, command, more = [] } = verdict();
  const [meaning, drawing] = flags[state];
  const flag = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 15 15">${drawing}</svg>`;
  const freshness = status && (now() - status.time_ms > silence_ms
    ? `As of ${clock(status.time_ms)}, waiting for other members`
    : `Live, ${clock(status.time_ms)}`);

  show('verdict', html`
    <div class="place">
      <span><b>${status?.cluster ?? 'Flotilla'}</b>${status && `, as ${status.here} sees it`}</span>
      <span>${status && (stale() ? 'Disconnected' : freshness)}</span>
    </div>
    <div class="answer">
      <span class="flag" title="Signal flag ${meaning}" aria-hidden="true">${new Markup(flag)}</span>
      <h1 class="${sentence?.length > 120 && 'long'}"><b>${lead}</b> ${sentence && prose(sentence)}</h1>
      <p class="next">${next instanceof Markup ? next : prose(next)}</p>
      ${command && html`
        <div class="command"><code>${forHere(command)}</code><button type="button" data-copy>Copy</button></div>`}
      ${more.length > 0 && html`<ul class="more">${more.map((one) => html`<li>${prose(one)}</li>`)}</ul>`}
    </div>`);

  if (!$('cluster').hidden) document.title = `${lead} ${status?.cluster ?? ''} – Flotilla`;
  show('pulse', html`<span class="flag" aria-hidden="true">${new Markup(flag)}</span> ${lead.slice(0, -1)}`);
  if ($('verdict').dataset.state === state) return;
  $('verdict').dataset.state = state;
  $('spoken').textContent = `${lead} ${sentence ?? ''}`;  // to screen readers, once per change and not every second
  $('icon').href = `data:image/svg+xml,${encodeURIComponent(flag)}`;
}

// ---- members

// One shape per kind of event, the same in the charts and in the list.
const shapes = {
  leader: 'M5 0l5 5-5 5-5-5z',
  restart: 'M5 1l4.5 8h-9z',
  snapshot: 'M1 1h8v8H1z',
  silence: 'M1 1l8 8M9 1L1 9',
  member: 'M5 0v10M0 5h10',
  other: 'M5 3a2 2 0 1 0 .01 0z',
};

const mark = (kind, place = '') => html`
  <svg class="mark" viewBox="-1 -1 12 12" aria-hidden="true" ${place}>
    <path d="${shapes[kind] ?? shapes.other}"/>
  </svg>`;

const columns = {
  'Entries behind': (member) => count(member.behind_entries),
  'Disk sync p99': (member) => latency(member.sync_p99_us),
  'Disk sync, last 10 min': (member, slowest) => sparkline(member.syncs_us, slowest),
  'Free disk': (member) => bytes(member.disk_free_bytes),
  'Memory': (member) => bytes(member.memory_bytes),
  'Release': (member) => member.release ?? none,
};

function memberRow(member, slowest) {
  const { address, role, works, snapshot } = member;
  const cells = Object.entries(columns).map(([name, value]) => html`
    <td role="cell" data-label="${name}">${value(member, slowest)}</td>`);

  if (snapshot) {
    const percent = Math.floor(100 * snapshot.bytes / snapshot.total_bytes);
    cells.splice(0, 1, html`
      <td role="cell" data-label="Snapshot"><span class="progress"><i style="width:${percent}%"></i></span>
        ${percent}\u202f% of ${bytes(snapshot.total_bytes)}</td>`);
  }
  return html`
    <tr role="row" class="${works ? role : 'broken'}">
      <th role="rowheader" scope="row"><b><a href="//${address}/">${address}</a></b></th>
      <td role="cell" class="role">${!works ? mark('silence') : role === 'leader' && mark('leader')} ${role}</td>
      ${cells}
    </tr>`;
}

// The explicit roles keep the table a table for screen readers when CSS turns its rows into blocks.
function renderMembers() {
  const slowest = Math.max(1, ...seen.status.members.flatMap((member) => member.syncs_us));
  show('members', html`
    <table role="table">
      <thead role="rowgroup"><tr role="row">
        ${['Member', 'Role', ...Object.keys(columns)].map((name) => html`
          <th role="columnheader" scope="col">${name}</th>`)}
      </tr></thead>
      <tbody role="rowgroup">${seen.status.members.map((member) => memberRow(member, slowest))}</tbody>
    </table>`);
}

// ---- charts: one time axis for all, so that a moment lines up from top to bottom

const panels = [
  { title: 'Writes per second', lines: [{ key: 'writes' }], format: count, scale: linear },
  { title: 'Read transactions per second', lines: [{ key: 'reads' }], format: count, scale: linear },
  {
    title: 'Write latency',
    lines: [{ key: 'p50_us', label: 'p50' }, { key: 'p99_us', label: 'p99' }],
    format: latency,
    scale: logarithmic,
  },
];

// A scale takes all values and returns labelled ticks, and the height of a value: 0 is the bottom, 1 the top.
function linear(values) {
  const highest = Math.max(10, ...values);
  const power = 10 ** Math.floor(Math.log10(highest / 2));
  const step = [1, 2, 2.5, 5, 10].map((part) => part * power).find((step) => highest / step <= 3);
  const steps = Math.ceil(highest / step);
  return {
    ticks: Array.from({ length: steps + 1 }, (_, i) => [i * step, count(i * step)]),
    height: (value) => value / (steps * step),
  };
}

// Keeps both a pause of a second and the usual fraction of a millisecond readable.
function logarithmic(values) {
  const low = Math.log10(Math.min(800, ...values) * 0.25);
  const high = Math.log10(Math.max(12e3, ...values) * 1.2);
  const height = (value) => (Math.log10(value) - low) / (high - low);
  const ticks = [[100, '100 us'], [1e3, '1 ms'], [1e4, '10 ms'], [1e5, '100 ms'], [1e6, '1 s'], [1e7, '10 s']];
  return { ticks: ticks.filter(([tick]) => height(tick) >= 0 && height(tick) <= 1), height };
}

// The right end of the axis. It moves every second, or every 10 s for people who prefer reduced motion.
const calm = matchMedia('(prefers-reduced-motion: reduce)');
const edge = () => calm.matches ? Math.ceil(now() / 10e3) * 10e3 : now();
const timeScale = (left, right) => (time) => right - (edge() - time) / shown_ms * (right - left);

const recent = () => seen.status.events.filter((event) => edge() - event.time_ms < shown_ms);
const sampleAt = (time) =>
  seen.samples.findLast((sample) => sample.time_ms < time + 1e3 && time - sample.time_ms < silence_ms);

// The line breaks where nothing was measured: silence is a gap.
function path(x, y, read) {
  let drawn = '';
  let last = 0;
  for (const sample of seen.samples) {
    const value = read(sample);
    if (value == null || sample.time_ms < edge() - shown_ms) continue;
    drawn += `${sample.time_ms - last > silence_ms ? 'M' : 'L'}${x(sample.time_ms).toFixed(1)} ${y(value).toFixed(1)}`;
    last = sample.time_ms;
  }
  return drawn;
}

// A bar for the slowest syncs of each ten seconds. All members share one scale, so that a slow disk stands out.
function sparkline(syncs, highest) {
  const [width, height, step] = [240, 24, 4];
  const bars = syncs.map((us, i) => us > 0 &&
    `M${width - (syncs.length - i) * step} ${height}v${-Math.max(1, us / highest * height).toFixed(1)}h${step - 1}V${height}z`);
  return html`
    <svg viewBox="0 0 ${width} ${height}" width="100%" height="${height}" preserveAspectRatio="none" aria-hidden="true">
      <title>${syncs.some(Boolean) ? `At most ${latency(Math.max(...syncs))}` : 'No syncs'}</title>
      <path class="bars" d="${bars}"/>
      ${seen.cursor && html`<path class="cursor" d="M${timeScale(0, width)(seen.cursor)} 0V${height}"/>`}
    </svg>`;
}

// The geometry of the charts in pixels. CSS decides their total size.
function places() {
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const { clientWidth: width, clientHeight: height } = $('strip');
  const [left, right] = [4 * rem, width - 4];
  const [marks, title, axis] = [1.9 * rem, 3.3 * rem, 1.8 * rem];  // heights
  const plot = (height - marks - axis) / panels.length - title;
  const base = (i) => marks + (i + 1) * (title + plot);            // the lower edge of a plot
  const through = (at) => panels.map((_, i) => `M${at} ${base(i)}v${-plot}`).join('');
  return { rem, width, height, left, right, marks, plot, base, through, x: timeScale(left, right) };
}

const textAt = (x, y, text, anchor = 'start', kind = '') => html`
  <text x="${x}" y="${y}" text-anchor="${anchor}" class="${kind}">${text}</text>`;

function drawPanel({ rem, width, left, plot, base, x }, { title, lines, format, scale }, i) {
  const read = sampleAt(seen.cursor ?? now());
  const values = lines.flatMap(({ key }) => seen.samples.map((sample) => sample[key])).filter((value) => value != null);
  const { ticks, height } = scale(values);
  const y = (value) => base(i) - height(value) * plot;
  const head = base(i) - plot - 0.8 * rem;

  return html`
    ${ticks.map(([tick, text]) => html`
      <path class="grid" d="M${left} ${Math.round(y(tick)) + 0.5}H${width}"/>
      ${textAt(left - 0.6 * rem, y(tick) + 0.28 * rem, text, 'end')}`)}
    ${textAt(0, head, title, 'start', 'title')}
    ${textAt(width, head, lines.map(({ key, label }) => html`
      ${label && html`<tspan>\u2003${label}</tspan> `}${format(read?.[key])}`), 'end', 'value')}
    ${lines.map(({ key, label: name }, line) => {
      const first = seen.samples[0]?.[key];
      return html`
        <path class="series ${line > 0 && 'second'}" d="${path(x, y, (sample) => sample[key])}"/>
        ${name && first != null && textAt(left + 4, y(first) + (line ? -0.6 : 1.2) * rem, name)}
        ${read?.[key] != null && html`<circle class="dot" cx="${x(read.time_ms)}" cy="${y(read[key])}" r="3.5"/>`}`;
    })}`;
}

function drawAxis({ rem, width, height, left, x }) {
  const y = height - 0.4 * rem;
  if (seen.cursor) {
    const middle = Math.min(Math.max(x(seen.cursor), left + 5 * rem), width - 5 * rem);
    return textAt(middle, y, `${clock(seen.cursor)}, ${span(now() - seen.cursor)} ago`, 'middle', 'title');
  }
  const minutes = width > 40 * rem ? [8, 6, 4, 2] : [5];
  return html`
    ${textAt(left, y, '10 min ago')}
    ${minutes.map((minute) => textAt(x(edge() - minute * 60e3), y, `${minute} min ago`, 'middle'))}
    ${textAt(width, y, 'now', 'end')}`;
}

// Events as lines through all plots. The newest labels that fit into two rows are shown, and the others are left to the list of events.
function drawEvents({ rem, width, marks, through, x }) {
  const starts = [Infinity, Infinity];
  const placed = recent().filter((event) => event.mark).map((event) => {
    const at = x(event.time_ms);
    const length = (event.mark.length * 0.45 + 1.4) * rem;
    const start = Math.min(at - 0.35 * rem, width - length);
    const row = starts.findIndex((later) => start + length < later);
    if (row >= 0) starts[row] = start;
    return { event, at, start, row, y: row === 0 ? 0 : 1.2 * rem };
  });
  const size = 0.7 * rem;
  return html`
    ${placed.map(({ at, y }) => html`
      <path class="moment" d="M${at} ${y + 1.1 * rem}V${marks + 0.9 * rem}${through(at)}"/>`)}
    ${placed.filter(({ row }) => row >= 0).map(({ event, start, y }) => html`
      ${mark(event.kind, new Markup(`x="${start}" y="${y + 0.15 * rem}" width="${size}" height="${size}"`))}
      ${textAt(start + rem, y + 0.8 * rem, event.mark)}`)}`;
}

function renderHistory() {
  const place = places();
  show('strip', html`
    <svg width="${place.width}" height="${place.height}" aria-hidden="true">
      ${drawEvents(place)}
      ${seen.cursor && html`<path class="cursor" d="${place.through(place.x(seen.cursor))}"/>`}
      ${panels.map((panel, i) => drawPanel(place, panel, i))}
      ${drawAxis(place)}
    </svg>`);
}

// ---- reading the charts at a moment, by pointer or keys

function setCursor(time) {
  seen.cursor = time == null || time >= now() ? null : Math.max(time, edge() - shown_ms);
  const read = sampleAt(seen.cursor ?? now());
  const values = panels.flatMap(({ title, lines, format }) =>
    lines.map(({ key, label = '' }) => `${title} ${label} ${format(read?.[key])}`));
  const age = seen.cursor ? now() - seen.cursor : 0;
  $('strip').setAttribute('aria-valuenow', -Math.round(age / 1e3));
  $('strip').setAttribute('aria-valuetext', `${age ? `${span(age)} ago` : 'now'}: ${values.join(', ')}`);
  render();
}

$('strip').addEventListener('pointermove', (event) => {
  const { left, right } = places();
  const part = (event.clientX - $('strip').getBoundingClientRect().left - left) / (right - left);
  setCursor(edge() - (1 - part) * shown_ms);
});
$('strip').addEventListener('pointerleave', () => setCursor(null));
$('strip').addEventListener('blur', () => setCursor(null));

$('strip').addEventListener('keydown', (event) => {
  const at = seen.cursor ?? now();
  const step = event.shiftKey ? 60e3 : 5e3;
  const times = recent().map((event) => event.time_ms);  // newest first
  const moves = {
    ArrowLeft: () => at - step,
    ArrowRight: () => at + step,
    PageUp: () => times.find((time) => time < at) ?? at,
    PageDown: () => times.findLast((time) => time > at),
    Home: () => 0,
    End: () => null,
    Escape: () => null,
  };
  if (!moves[event.key]) return;
  event.preventDefault();
  setCursor(moves[event.key]());
});

// ---- where the time of a write goes: each stage begins where the one before ends

function renderStages() {
  const { stages } = seen.status;
  const total = stages.reduce((sum, stage) => sum + stage.us, 0);
  let begin = 0;
  const row = ({ name, us }) => {
    const bar = `margin-left:${100 * begin / total}%;width:${100 * us / total}%`;
    begin += us;
    return html`
      <tr><th scope="row">${name}</th><td class="bar"><i style="${bar}"></i></td><td>${latency(us)}</td></tr>`;
  };
  show('stages', html`
    <h2 id="stages-title">Where the time of a write goes</h2>
    <p class="soft">${total ? `${latency(total)}, the mean of` : 'No write has finished in'} the last 10 seconds</p>
    ${total > 0 && html`<table><tbody>${stages.map(row)}</tbody></table>`}`);
}

// ---- events: pointing at one shows its moment in the charts

function renderEvents() {
  const item = ({ time_ms, kind, text }) => html`
    <li data-time="${edge() - time_ms < shown_ms && time_ms}">
      <time datetime="${new Date(time_ms).toISOString()}" title="${clock(time_ms)}">${span(now() - time_ms)}</time>
      ${mark(kind)}
      <span>${text}</span>
    </li>`;
  const { events } = seen.status;
  show('events', html`
    <h2 id="events-title">Events</h2>
    ${events.length > 0 ? html`<ol tabindex="0">${events.map(item)}</ol>` : html`<p class="soft">None yet</p>`}`);
}

$('events').addEventListener('pointerover', ({ target }) => {
  setCursor(Number(target.closest('li')?.dataset.time) || null);
});
$('events').addEventListener('pointerleave', () => setCursor(null));

// ---- the page as a whole

function render() {
  renderVerdict();
  if (!seen.status || $('cluster').hidden) return;
  renderMembers();
  renderHistory();
  renderStages();
  renderEvents();
}

$('verdict').addEventListener('click', ({ target }) => {
  if (!target.matches('[data-copy]')) return;
  getSelection().selectAllChildren(target.previousElementSibling);
  if (document.execCommand('copy')) target.textContent = 'Copied';  // over plain HTTP there is no navigator.clipboard
});

// ---- where messages come from

function refuse(refusal) {
  Object.assign(seen, { refusal, status: null });
  render();
}

function hear(kind, data) {
  if (kind === 'lost') return;
  const message = JSON.parse(data);
  if (kind === 'history') {
    // A member that has restarted does not know what was before.
    const first = message[0]?.time_ms ?? Infinity;
    seen.samples = [...seen.samples.filter(({ time_ms }) => time_ms < first), ...message];
    return;
  }
  if (kind === 'pulse') {
    seen.heard = Date.now();
    seen.skew = message.time_ms - seen.heard;
    render();
  }
  if (kind !== 'status') return;
  seen.status = message;
  seen.samples.push(message.sample);
  while (message.time_ms - seen.samples[0].time_ms > shown_ms) seen.samples.shift();
  render();
}

let listening = null;  // an AbortController

// A browser has six connections to a member for all its tabs, so a hidden tab with data gives up its stream.
export function updateStatus() {
  if (document.hidden && $('cluster').hidden) {
    listening?.abort();
    listening = seen.status = null;
  } else if (!listening && !seen.refusal) {
    listening = new AbortController();
    follow('/status/events', { signal: listening.signal, heartbeatMs: silence_ms }, hear).catch((error) => {
      if (!(error instanceof Refusal)) throw error;
      refuse(error);
    });
  }
  render();
}

addEventListener('denied', ({ detail }) => refuse(detail));
document.addEventListener('visibilitychange', updateStatus);
setInterval(() => { if (stale()) render(); }, 1000);
new ResizeObserver(render).observe($('strip'));
