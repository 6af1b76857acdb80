// Builds the elements of the views. Strings become text nodes, so nothing from the database is ever parsed as markup.

const present = (children) => children.flat(Infinity).filter((child) => child || child === 0);

/// `el('p.soft', { id: 'note' }, 'text', [more])`. The properties are optional, and children such as `false` are left out.
export function el(kind, ...children) {
  const [tag, ...classes] = kind.split('.');
  const properties = children[0]?.constructor === Object ? children.shift() : {};
  const element = document.createElement(tag);
  if (classes.length > 0) element.classList.add(...classes);
  return Object.assign(fill(element, children), properties);
}

export function fill(element, ...children) {
  element.replaceChildren();
  for (const child of present(children)) element.append(child);
  return element;
}

export const counted = (number, thing) => `${number.toLocaleString('en')} ${thing}${number === 1 ? '' : 's'}`;
export const note = (...children) => el('p.soft', children);
export const failure = (...children) => el('p.failure', { role: 'alert' }, children);
export const button = (text, onclick) => el('button', { type: 'button', onclick }, text);
export const labelled = (text, control) => el('label.field', el('span', text), control);
export const checkbox = (properties) => el('input', { type: 'checkbox', ...properties });
export const textField = (properties) =>
  el('input', { autocomplete: 'off', spellcheck: false, autocapitalize: 'off', ...properties });

/// `options` are pairs of a value and its text.
export const choice = (properties, options) =>
  el(
    'select',
    properties,
    options.map(([value, text]) => el('option', { value }, text)),
  );

/// Grows with its text. `submits` says whether a press of Enter sends the form or begins a line.
export function textArea(properties, submits = (event) => !event.shiftKey) {
  const onkeydown = (event) => {
    if (event.key !== 'Enter' || event.isComposing || !submits(event)) return;
    event.preventDefault();
    event.target.form.querySelector('.primary').click();
  };
  const oninput = ({ target }) => {
    target.rows = target.value.split('\n').length;
  };
  const rows = (properties.value ?? '').split('\n').length;
  return el('textarea', { rows, spellcheck: false, autocapitalize: 'off', onkeydown, oninput, ...properties });
}

export function form(kind, submit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    submit();
  };
  return el(`form.${kind}`, { onsubmit }, children);
}
