// The view in the URL, such as `#tables?name=users&index=by_city`. A browser does not send this part to the server.
import { el } from './elements.js';

export function currentView() {
  const [, tab, parameters] = location.hash.match(/^#?([^?]*)\??(.*)/);
  return { ...Object.fromEntries(new URLSearchParams(parameters)), tab };
}

function addressOf({ tab, ...parameters }) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString();
  return `#${tab}${query && '?'}${query}`;
}

/// Whether the user has come to this view within the console, and not by a link that anybody could have made.
export const isOwnView = () => history.state === 'own';

/// Puts a view that is already shown into the URL.
export function remember(view) {
  const address = addressOf(view);
  history[address === location.hash ? 'replaceState' : 'pushState']('own', '', address);
}

export function go(view) {
  remember(view);
  dispatchEvent(new PopStateEvent('popstate'));
}

export function link(view, text, properties = {}) {
  const onclick = (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    go(view);
  };
  return el('a', { href: addressOf(view), onclick, ...properties }, text);
}
