// The lists of the views Calls and Timers.
import { button, el, note } from './elements.js';
import { grid } from './grid.js';
import { durationText } from './spelling.js';
import { showText } from './values.js';

export const textCell = (text) => ({ show: (isFull) => showText(text, isFull) });
export const numberCell = (text) => ({ isNumeric: true, show: () => text });
export const countCell = (count) => numberCell(count.toLocaleString('en'));
export const durationCell = (us) => numberCell(durationText(us));

/// `below` is shown only if there are rows.
export function listing(title, names, rows, below) {
  const columns = names.map((name) => ({ name }));
  return [el('h2.listing', title), rows.length > 0 ? [grid(columns, rows), below] : note('None.')];
}

export function refreshable(title, ...children) {
  const refresh = button('Refresh', () => dispatchEvent(new PopStateEvent('popstate')));
  return el('section', el('div.heading', el('h1', title), Object.assign(refresh, { id: 'refresh' })), children);
}
