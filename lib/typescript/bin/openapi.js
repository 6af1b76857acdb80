// Finds the commands and queries in a member's OpenAPI document, with the shapes of their arguments and results.
/** @import { Shape } from '../src/types.js' */
import { mapValues } from '../src/values.js';

/**
 * @typedef {{ $ref?: string, type?: string, maximum?: number, maxItems?: number, pattern?: string, enum?: (string | number)[],
 *   anyOf?: Schema[], oneOf?: Schema[], items?: Schema, prefixItems?: Schema[], properties?: Record<string, Schema>,
 *   additionalProperties?: Schema | boolean, format?: string, 'x-flotilla-type'?: string }} Schema
 * @typedef {{ content: Record<string, { schema: Schema }> }} Body
 * @typedef {{ operationId?: string, parameters?: Schema[], requestBody: Body, responses: Record<string, Body> }} Operation
 * @typedef {{ paths: Record<string, { post?: Operation }>, components: { schemas: Record<string, Schema> } }} Document
 * @typedef {Record<string, { args: Shape, result: Shape }>} Signatures
 * @typedef {{ isReadable: boolean, commands: Signatures, queries: Signatures, named: Record<string, Shape> }} Description
 */

/**
 * @param {Document} document
 * @returns {Description}
 */
export function describe(document) {
  if (!document?.paths?.['/queries/{name}']) throw new Error('this is not the OpenAPI document of a member');
  /** @type {Record<string, Shape>} */
  const named = {};

  /**
   * @param {string} name
   * @returns {Shape}
   */
  function component(name) {
    if (name === 'Text') return 'text';
    if (name === 'Fraction') return 'float';
    if (!(name in named)) {
      named[name] = 'unknown';  // it may contain itself
      named[name] = shapeOf(document.components.schemas[name]);
    }
    return { named: name };
  }

  /**
   * @param {Schema} schema
   * @returns {Shape}
   */
  function shapeOf(schema = {}) {
    const { $ref, type, anyOf = schema.oneOf, enum: values, additionalProperties: others } = schema;
    if (isBlob(schema)) return 'blob';
    if (anyOf?.[0]['x-flotilla-type'] === 'nullable') return { patch: shapeOf(anyOf[0].prefixItems?.[0]) };
    // The keys of an object cannot be bytes, so a map of blobs keeps only its form as a list of pairs.
    if (anyOf?.[0].type === 'object' && !anyOf[0].properties && isBlob(anyOf[1]?.items?.prefixItems?.[0])) return shapeOf(anyOf[1]);
    if ($ref) return component($ref.slice($ref.lastIndexOf('/') + 1));
    // The client converts the strings that stand for large integers, NaN and the infinities.
    if (anyOf?.[1]?.pattern === '^-?[0-9]+$') return 'bigint';
    if (anyOf?.[1]?.enum?.includes('-Infinity')) return 'float';
    // A number has no unit, so it is left out unless results have that form.
    const hasUnit = ['date-time', 'duration'].includes(anyOf?.[1]?.format ?? '');
    if (anyOf && hasUnit && (isReadable || shapeOf(anyOf[0]) === 'bigint')) return shapeOf(anyOf[1]);
    if (schema.format === 'duration') return 'duration';
    if (anyOf) return { anyOf: anyOf.map(shapeOf) };
    if (values) return type === 'string' ? { names: values.map(String) } : { is: Number(values[0]) };
    if (schema.format === 'date-time') return 'time';
    switch (type) {
      case 'null': case 'boolean': case 'string': return type;
      case 'integer': return Number.isSafeInteger(schema.maximum) ? 'integer' : 'bigint';
      case 'array':
        if (schema.prefixItems || schema.maxItems === 0) return { tuple: (schema.prefixItems ?? []).map(shapeOf) };
        return { list: shapeOf(schema.items) };
      case 'object':
        if (schema.properties) return { fields: mapValues(schema.properties, shapeOf) };
        return { map: shapeOf(typeof others === 'object' ? others : {}) };
      default: return 'unknown';
    }
  }

  /** @param {string} prefix */
  const operations = (prefix) => Object.fromEntries(Object.entries(document.paths).flatMap(([path, { post }]) =>
    post && path.startsWith(prefix) && !path.includes('{') ? [[decodeURIComponent(path.slice(prefix.length)), post]] : []));
  /** @param {Operation} operation */
  const signatureOf = ({ requestBody, responses }) => ({
    args: shapeOf(requestBody.content['application/json'].schema),
    result: shapeOf(responses[200].content['application/json'].schema.properties?.result),
  });

  const commands = operations('/commands/');
  const queries = operations('/queries/');
  /** @param {Operation} command */
  const isPlain = (command) => 'maxItems' in command.requestBody.content['application/json'].schema && !takes(command, 'always_typed');
  if (Object.values(commands).some(isPlain)) throw new Error('this document lacks the names of fields. Use /openapi.json?typed');
  const isReadable = [...Object.values(commands), ...Object.values(queries)].some((one) => takes(one, 'always_readable'));
  return { isReadable, commands: mapValues(commands, signatureOf), queries: mapValues(queries, signatureOf), named };
}

/** @param {Schema | undefined} schema */
function isBlob(schema) {
  return schema?.['x-flotilla-type'] === 'blob';
}

/**
 * @param {Operation} operation
 * @param {string} parameter
 */
function takes({ parameters = [] }, parameter) {
  return parameters.some(({ $ref }) => $ref === `#/components/parameters/${parameter}`);
}
