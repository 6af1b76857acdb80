// The fields for the arguments of a query or a command. What is typed stays text up to the member, so no number is rounded.
import { checkbox, choice, el, fill, labelled, textArea, textField } from './elements.js';
import { compact, fieldOf, parseIfJson, stringOf } from './json.js';
import { exampleOf, required, typeName } from './types.js';

// Each of these functions returns `{ element, read }`. `node` is the first value, if any, and `read()` returns JSON.

function control(type, node, label) {
  const example = exampleOf(type);
  const value = node && (stringOf(node) ?? compact(node));
  if (type.kind === 'text') {
    const element = textArea({ value: value ?? '' });
    return { element, read: () => JSON.stringify(element.value) };
  }
  if (type.kind === 'bool' || type.kind === 'enum') {
    const options = (type.names ?? [false, true]).map((one) => [JSON.stringify(one), `${one}`]);
    const element = choice({ value: options.find(([word]) => word === node?.word)?.[0] ?? options[0][0] }, options);
    return { element, read: () => element.value };
  }
  if (typeof example === 'object') return jsonControl(node ? compact(node) : JSON.stringify(example), label);
  const element = textField({ value: value ?? '', placeholder: example || '' });
  const read = () => {
    const word = element.value.trim();
    return typeof example === 'number' && /^-?\d/.test(word) && parseIfJson(word) ? word : JSON.stringify(word);
  };
  return { element, read };
}

function jsonControl(value, label) {
  const element = textArea({ value });
  const read = () => {
    const node = parseIfJson(element.value);
    if (!node) throw new Error(`${label}: this is not JSON. Text needs double quotes.`);
    return compact(node);
  };
  return { element, read };
}

function field(type, node, label, prefix = `${label}.`) {
  if (type.kind === 'struct') {
    const parts = type.parts.map((part) => field(part, fieldOf(node, part.name), prefix + part.name));
    const read = () => `{${parts.map((part, i) => `${JSON.stringify(type.parts[i].name)}:${part.read()}`).join(',')}}`;
    return { element: parts.map(({ element }) => element), read };
  }
  const given = node?.word === 'null' ? undefined : node;
  const { element, read } = control(required(type), given, label);
  const isNull = type.kind === 'optional' && checkbox({ checked: !given, ariaLabel: `${label} is null` });
  if (isNull) {
    // Choosing the first option is no input.
    for (const event of element.matches('select') ? ['input', 'click'] : ['input']) {
      element.addEventListener(event, () => {
        isNull.checked = false;
      });
    }
  }
  return {
    element: el(
      'div.argument',
      labelled([label, ' ', el('small', typeName(type))], element),
      isNull && el('label', isNull, ' null'),
    ),
    read: () => (isNull.checked ? 'null' : read()),
  };
}

function allFields(parameters, json) {
  const nodes = parseIfJson(json)?.items;
  const labelOf = (i) => parameters[i].label ?? `Argument ${i + 1}`;
  const fields = parameters.map((type, i) => field(type, nodes?.[i], labelOf(i), ''));
  const grouped = ({ element }, i) =>
    parameters.length > 1 && parameters[i].kind === 'struct'
      ? el('fieldset', el('legend', labelOf(i)), element)
      : element;
  return { element: fields.map(grouped), read: () => `[${fields.map(({ read }) => read()).join(',')}]` };
}

function allAsJson(parameters, json = '[]') {
  const { element, read } = jsonControl(json, 'Arguments');
  const types = parameters
    ? `[${parameters.map((type) => typeName(type)).join(', ')}]`
    : 'an array of texts, such as ["one", "two"]';
  return { element: labelled(['Arguments ', el('small', types)], element), read };
}

/// An untyped function has no `parameters`. Arguments that fields cannot hold, such as binary strings, are edited as JSON.
export function argumentsEditor(parameters, first) {
  const [place, problem] = [el('div', { id: 'arguments' }), el('span.failure', { role: 'alert' })];
  let editor;
  const edit = (json, wantsJson) => {
    const fields = parameters && !wantsJson && allFields(parameters, json);
    asJson.checked = !fields || (json !== undefined && fields.read() !== json);
    editor = asJson.checked ? allAsJson(parameters, json) : fields;
    fill(place, editor.element);
  };
  const onchange = () => {
    const wantsJson = asJson.checked;
    try {
      edit(editor.read(), wantsJson);
      fill(problem, asJson.checked !== wantsJson && 'The fields cannot hold these arguments as they are written.');
    } catch (error) {
      asJson.checked = !wantsJson;
      fill(problem, error.message);
    }
  };
  const asJson = checkbox({ onchange });
  edit(first, false);
  return {
    element: place,
    toggle: parameters?.length > 0 && [el('label', asJson, ' Edit as JSON'), problem],
    read: () => editor.read(),
  };
}
