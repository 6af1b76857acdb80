// What the views Tables and Timers share: a read that needs a leader, and links to its other pages.
import { link } from './address.js';
import { el, failure, fill, note } from './elements.js';

/// Returns an element that gets the content once it has arrived. Meanwhile, and if the cluster cannot answer, it offers the
/// member's own copy.
export async function readFromCluster(content, view, signal) {
  const local = () => !view.local && link({ ...view, local: 'yes' }, 'Read this member’s copy, which needs no leader.');
  const element = el('div', { id: 'rows', ariaBusy: 'true' }, note('Waiting for the rows. ', local()));
  const loaded = content
    .catch((error) => !signal.aborted && [failure(error.message), error.status >= 500 && note(local())])
    .then((page) => {
      fill(element, page).ariaBusy = null;
    });
  await Promise.race([
    loaded,
    new Promise((late) => {
      setTimeout(late, 400);
    }),
  ]); // a quick answer causes no flicker
  return element;
}

/// `turns` are pairs of a text and the view to which it leads, if there is one.
export const pager = (label, turns, idPrefix = '') =>
  el(
    'nav.pager',
    { ariaLabel: label },
    turns.map(([text, view]) =>
      view ? link(view, text, { id: idPrefix + text.toLowerCase() }) : el('a', { role: 'link', ariaDisabled: 'true' }, text),
    ),
  );
