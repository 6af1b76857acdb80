// Shows the view that the URL names. A view is a function that returns its own elements, and gets a signal for its end.
import { callsView } from './activity.js';
import { currentView, link } from './address.js';
import { timersView } from './background.js';
import { loadCatalog } from './catalog.js';
import { commandsView } from './commands.js';
import { button, el, failure, fill } from './elements.js';
import { updateStatus } from './page.js';
import { queriesView } from './queries.js';
import { schemaView } from './schema.js';
import { sqlView } from './sql.js';
import { tablesView } from './tables.js';

const tabs = [
  { tab: 'cluster', title: 'Cluster' },
  { tab: 'tables', title: 'Tables', build: tablesView },
  { tab: 'schema', title: 'Schema', build: schemaView },
  { tab: 'sql', title: 'SQL', build: sqlView },
  { tab: 'queries', title: 'Queries', build: queriesView },
  { tab: 'commands', title: 'Commands', build: commandsView },
  { tab: 'calls', title: 'Calls', build: callsView },
  { tab: 'timers', title: 'Timers', build: timersView },
];
const $ = (id) => document.getElementById(id);
let showing; // an AbortController
let isDenied = false;

async function contentOf({ title, build }, view, signal) {
  try {
    const catalog = await loadCatalog(signal);
    fill($('caller'), catalog.caller.name ? ['Signed in as ', el('b', catalog.caller.name)] : 'Full access');
    $('behind').hidden = catalog.caller.is_ready;
    return await build(view, catalog, signal);
  } catch (error) {
    return el('section', el('h1', title), failure(error.message), el('div.actions', button('Try again', showView)));
  }
}

async function showView() {
  showing?.abort();
  const { signal } = (showing = new AbortController());
  const view = currentView();
  const chosen = tabs.find(({ tab }) => tab === view.tab && !isDenied) ?? tabs[0];
  const [focused, scrolled] = [document.activeElement.id, $('list')?.scrollTop];
  for (const { tab } of tabs) $(`tab-${tab}`).ariaCurrent = tab === chosen.tab ? 'page' : null;
  document.title = [view.name, chosen.title, 'Flotilla'].filter(Boolean).join(' – ');
  document.querySelector('dialog')?.close();
  $('cluster').hidden = Boolean(chosen.build);
  if (!chosen.build) $('behind').hidden = true;
  Object.assign($('view'), { hidden: !chosen.build, inert: true });
  updateStatus();

  const content = chosen.build && (await contentOf(chosen, view, signal));
  if (signal.aborted) return;
  fill($('view'), content).inert = false;
  $('list')?.scrollTo(0, scrolled);
  if (focused) $(focused)?.focus({ preventScroll: true });
}

addEventListener('popstate', showView);
addEventListener('denied', () => {
  isDenied = $('bar').hidden = true;
  showView();
});
addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.target.matches('input, select, textarea') || !$('key')) return;
  event.preventDefault();
  $('key').focus();
});

fill(
  $('tabs'),
  tabs.map(({ tab, title }) => link({ tab }, title, { id: `tab-${tab}` })),
);
// Every link would inherit a token from the address. The browser remembers it without that.
if ($('tab-cluster').password) location.replace(location.origin + location.pathname + location.hash);
else showView();
