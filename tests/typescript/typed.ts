// Uses the program of tests/cli/declared_tables.cpp through the installed package. Each value must be what its type says.
import assert from 'node:assert/strict';
import { bytesOf, Client } from 'flotilla-db';
import { api, type Functions } from './api.js';

const member = process.argv[2];
const client = new Client(member, { api });
const untyped = new Client(member);
const place = { floor: 1, room: 'hall' };

for (const [serial, price] of [[7n, 1e17 * 1e3], [2n ** 64n - 1n, -Infinity], [2n ** 53n, NaN], [0n, 0.1234567890123456]] as const) {
  const thing: Functions['queries']['thing_at']['result'] = {
    weight: 2, price, serial, labels: { 1: '9007199254740993' }, flags: { ['__proto__']: true }, origin: [1, place],
    part: { name: '"\\', parts: [{ name: '💩', parts: [] }] }, note: null,
  };
  await client.call('store', [place, thing]);
  assert.deepEqual(await client.query('thing_at', place), thing);
  assert.deepEqual(await untyped.query('thing_at', [place]), thing);
}

const bytes = Uint8Array.of(0, 65, 0xff, 0xc3, 0xbc);
const bill = await client.query('same', { total: '12.50', state: 'paid', at: new Date(1000), note: bytes, count: -(2n ** 63n) });
assert.deepEqual([bill.total, bill.state, bill.at, bill.count], ['12.50', 'paid', '1970-01-01T00:00:01Z', -(2n ** 63n)]);
assert.deepEqual(bytesOf(bill.note ?? ''), bytes);
assert.deepEqual(await client.query('same', bill), bill);
assert.deepEqual(await new Promise((onResult, onError) => client.live('same', bill, { onResult, onError })), bill);
assert.deepEqual(await untyped.query('same', bill), bill);
await assert.rejects(client.query('same', { state: 'stored:99' }), /must be one of/);
assert.equal(await client.call('bill', bill) + 1n, 2n);
assert.equal(await client.call('put', ['t', 'k', bytes]), '');
assert.equal(!await client.call('put_if_absent', ['t', 'k', 'v']), true);
assert.equal(await client.query('caller'), '');
await assert.rejects(client.query('same', { count: 2 ** 53 }), /may have been rounded/);
await assert.rejects(client.query('same', { count: 1e20 }), { status: 400 });
// @ts-expect-error: a number has no unit
await assert.rejects(client.call('bill', { at: Date.now() }), /would not say its unit/);
// @ts-expect-error: likewise
await assert.rejects(client.query('same', [{ delay: 90_000 }]), /would not say its unit/);

const outdated = new Client(member, { api: { ...api, commands: { bill: 'text' }, queries: { same: { fields: { gone: 'text' } } } } });
await assert.rejects(outdated.call('bill', {}), { code: 'already_applied' });
await assert.rejects(outdated.query('same', {}), /Run flotilla-types again/);

// This client was generated when the command returned a text. Its call is refused before it has an effect.
const signatures = { ...api.signatures, commands: { bill: api.signatures.commands.bill.replace(/i64\)$/, 'text)') } };
await assert.rejects(new Client(member, { api: { ...api, signatures } }).call('bill', {}), /the result of the command 'bill' has changed/);
assert.equal(await client.call('bill', bill), 3n);
client.close();

export async function mistakes() {
  // @ts-expect-error: there is no such command
  await client.call('caller');
  // @ts-expect-error: the arguments are missing
  await client.call('buy');
  // @ts-expect-error: a field is misspelled
  await client.call('relocate', { user: 7, town: 'Rome' });
  // @ts-expect-error: an argument has the wrong type
  await client.query('users_in', [7]);
  // @ts-expect-error: 64 bits are no number
  Math.abs(await client.call('bill', {}));
  // @ts-expect-error: the result may be null
  client.live('thing_at', place, { onResult: (thing) => thing.note, onError() {} });
  // @ts-expect-error: without types, a result is unknown
  Math.abs(await new Client(member).query('any'));
}
