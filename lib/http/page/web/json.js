// Lays out JSON for reading. JSON.parse() would round large numbers and reorder fields, so each value stays as it was written.

const depthMax = 500;

/// Returns a tree of `{ open, items, close }` for arrays and objects, and `{ word }` for the rest. A field also has `name`, in its
/// quotes. Throws if the text is not JSON.
export function parseExactly(source) {
  JSON.parse(source);
  const path = [{ items: [] }];
  let name;
  for (const [word] of source.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s"[\]{},:]+/g)) {
    const parent = path.at(-1);
    if (word === ']' || word === '}') {
      path.pop().close = word;
    } else if (parent.open === '{' && name === undefined) {
      name = word;
    } else {
      const node = word === '[' || word === '{' ? { name, open: word, items: [] } : { name, word };
      parent.items.push(node);
      if (node.items && path.push(node) > depthMax) throw new Error('The value is nested too deeply to show.');
      name = undefined;
    }
  }
  return path[0].items[0];
}

/// Returns undefined if the text is not JSON.
export function parseIfJson(source) {
  try {
    return parseExactly(source);
  } catch {
    return undefined;
  }
}

export const nameOf = (field) => JSON.parse(field.name);
export const fieldOf = (object, name) =>
  object?.open === '{' ? object.items.find((item) => nameOf(item) === name) : undefined;
export const stringOf = (node) => (node?.word?.startsWith('"') ? JSON.parse(node.word) : undefined);

export function compact({ word, open, items, close }) {
  return word ?? open + items.map((item) => (item.name ? `${item.name}:` : '') + compact(item)).join(',') + close;
}

/// An array or an object has one line if that is short and nothing is nested in it. The items of an array all look alike.
const fitsLine = (node) =>
  !node.items?.some((item) => item.items?.length) && (!node.items || compact(node).length <= 90);

export function layOut(node, indent = '', isOneLine = fitsLine(node)) {
  const { word, open, items, close } = node;
  if (!items?.length) return word ?? open + close;
  const inner = `${indent}  `;
  const allFit = items.every(fitsLine);
  const lines = items.map((item) => (item.name ? `${item.name}: ${layOut(item, inner)}` : layOut(item, inner, allFit)));
  return isOneLine
    ? open + lines.join(', ') + close
    : `${open}\n${inner}${lines.join(`,\n${inner}`)}\n${indent}${close}`;
}
