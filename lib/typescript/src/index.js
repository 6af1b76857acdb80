export { Client } from './client.js';
export { Conflict, Denied, FlotillaError, OutcomeUnknown, Rejected, Unavailable } from './errors.js';
export { newRequestId } from './request_id.js';
export { bytesOf } from './text.js';

/** @typedef {import('./types.js').CallOptions} CallOptions */
/** @typedef {import('./types.js').QueryOptions} QueryOptions */
/** @typedef {import('./types.js').LiveQuery} LiveQuery */
/** @typedef {import('./types.js').LeaseState} LeaseState */
/** @typedef {import('./leases.js').KeptLease} KeptLease */
/** @typedef {import('./types.js').Rows} Rows */
/** @typedef {import('./transactions.js').Transaction} Transaction */
/** @typedef {import('./types.js').SqlValue} SqlValue */
/**
 * @template T
 * @typedef {import('./types.js').Observer<T>} Observer
 */
/**
 * @template {import('./types.js').Functions} F
 * @typedef {import('./types.js').Api<F>} Api
 */
