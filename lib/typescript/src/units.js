/** @import { Shape } from './types.js' */
import { isObject } from './values.js';

/**
 * Refuses a number for a time or a duration. JavaScript counts milliseconds, but a member would read the ticks of its own type.
 * @param {unknown} value
 * @param {Shape} shape
 * @param {Record<string, Shape>} named
 */
export function checkUnits(value, shape, named) {
  if (typeof shape === 'string') {
    if (typeof value !== 'number' || (shape !== 'time' && shape !== 'duration')) return;
    throw new TypeError(`the ${shape} ${value} has no unit. Pass ${shape === 'time' ? 'a Date' : 'a string such as "90s"'}`);
  }
  const items = Array.isArray(value) || value instanceof Set || value instanceof Map ? [...value] : undefined;
  if ('named' in shape) checkUnits(value, named[shape.named], named);
  if ('anyOf' in shape) for (const one of shape.anyOf) checkUnits(value, one, named);
  if ('list' in shape) items?.forEach((item) => checkUnits(item, shape.list, named));
  if ('tuple' in shape && items) {
    const [first] = shape.tuple;
    const isOtherAlternative = typeof first === 'object' && 'is' in first && first.is !== items[0];
    if (!isOtherAlternative) shape.tuple.forEach((part, at) => checkUnits(items[at], part, named));
  }
  if (items || !isObject(value)) return;
  if ('map' in shape) for (const item of Object.values(value)) checkUnits(item, shape.map, named);
  if ('fields' in shape) for (const [name, part] of Object.entries(shape.fields)) checkUnits(value[name], part, named);
}
