// Finds the commands and queries in a member's OpenAPI document, with the shapes of their arguments and results.
/** @import { Shape } from '../src/types.js' */
import { mapValues } from '../src/values.js';

/**
 * @typedef {{ $ref?: string, type?: string, maximum?: number, maxItems?: number, pattern?: string, enum?: (string | number)[],
 *   anyOf?: Schema[], oneOf?: Schema[], items?: Schema, prefixItems?: Schema[], properties?: Record<string, Schema>,
 *   additionalProperties?: Schema | boolean, format?: string, 'x-flotilla-type'?: string }} Schema
 * @typedef {{ content: Record<string, { schema: Schema }> }} Body
 * @typedef {{ operationId?: string, requestBody: Body, responses: Record<string, Body>, 'x-flotilla-signature'?: string }} Operation
 * @typedef {{ paths: Record<string, { post?: Operation }>, components: { schemas: Record<string, Schema> } }} Document
 * @typedef {Record<string, { args: Shape, result: Shape, text?: string }>} Signatures
 * @typedef {{ commands: Signatures, queries: Signatures, named: Record<string, Shape> }} Description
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
    const { 'x-flotilla-type': special, ...usual } = schema;
    if (special) return special === 'blob' ? 'blob' : { patch: shapeOf(usual) };
    if ($ref) return component($ref.slice($ref.lastIndexOf('/') + 1));
    // The client converts the strings that stand for large integers, NaN and the infinities.
    if (anyOf?.[1]?.pattern === '^-?[0-9]+$') return 'bigint';
    if (anyOf?.[1]?.enum?.includes('-Infinity')) return 'float';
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
  const signatureOf = ({ requestBody, responses, 'x-flotilla-signature': text }) => ({
    text,
    args: shapeOf(requestBody.content['application/json'].schema),
    result: shapeOf(responses[200].content['application/json'].schema.properties?.result),
  });

  const commands = operations('/commands/');
  const queries = operations('/queries/');
  if (!document.components.schemas.Blob) throw new Error('this document is from a release before 2.0. Get it again from a member');
  return { commands: mapValues(commands, signatureOf), queries: mapValues(queries, signatureOf), named };
}
