// transact() of the TypeScript client, against real members.
import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Client, Conflict, OutcomeUnknown } from '../../lib/typescript/src/index.js';
import { Cluster } from '../page/cluster.mjs';
import { connect, listen, patiently } from './support.mjs';

const cluster = new Cluster();
const { members } = cluster;
// It also works during a transaction, like another caller.
const store = AsyncResource.bind((client, name, cents) => client.transact((txn) => txn.put('accounts', name, { cents, email: null })));
const centsOf = (client, name) => client.transact(async (txn) => (await txn.get('accounts', name))?.cents);

async function withdraw(txn, name, cents) {
  const account = await txn.get('accounts', name);
  const left = account.cents - BigInt(cents);
  if (left < 0) throw new RangeError('too little');
  txn.put('accounts', name, { ...account, cents: left });
  return left;
}

before(async () => {
  const file = join(cluster.directory, 'tables.json');
  const parts = { by_cents: { index: ['cents'] } };
  writeFileSync(file, JSON.stringify({ accounts: { key: 'text', row: { cents: 'i64', email: 'optional(text)' }, parts } }));
  await cluster.start(3, ['--tables', file, '--election-timeout', '300']);
  const client = new Client(members.map(({ address }) => address));
  await patiently(() => client.transact((txn) => txn.rows('accounts', { index: 'by_cents' })));
  client.close();
});
after(() => cluster.remove());

/// Passes requests on to the first member. `answer(response, status, body, path)` sends what that has answered, or something else.
async function relay(context, answer) {
  const server = createServer(async (request, response) => {
    const pieces = [];
    for await (const piece of request) pieces.push(piece);
    const id = request.headers['idempotency-key'];
    const options = { method: request.method, body: pieces.length ? Buffer.concat(pieces) : null, headers: id ? { 'Idempotency-Key': id } : {} };
    const real = await members[0].fetch(request.url, options);
    answer(response, real.status, await real.text(), request.url);
  });
  context.after(() => server.close().closeAllConnections());
  return { address: await listen(server) };
}

test('it reads keys, ranges and SQL, and returns the result or throws the exception', async (context) => {
  const client = connect(context, members);
  await store(client, 'a', 100);
  await store(client, 'b', 2n ** 60n);
  assert.equal(await client.transact((txn) => withdraw(txn, 'a', 30)), 70n);
  await assert.rejects(client.transact((txn) => withdraw(txn, 'a', 80)), RangeError);
  await client.transact(async (txn) => {
    assert.deepEqual(await txn.getMany('accounts', ['a', 'none']), [{ cents: 70n, email: null }, undefined]);
    assert.deepEqual(await txn.rows('accounts', { index: 'by_cents', reverse: true, limit: 1 }),
      [{ key: 'b', value: { cents: 2n ** 60n, email: null } }]);
    assert.deepEqual((await txn.sql('SELECT cents FROM accounts WHERE key = ?', ['a'])).rows, [[70n]]);
    txn.remove('accounts', 'b');
  });
  assert.equal(await centsOf(client, 'b'), undefined);
});

test('mistakes are refused and change nothing', async (context) => {
  const client = connect(context, members);
  await store(client, 'm', 1);
  const refuses = (run, message) => assert.rejects(client.transact(run), { message });
  await refuses((txn) => (txn.remove('accounts', 'm'), txn.get('accounts', 'm')), /first write/);
  await refuses((txn) => txn.put('accounts', 'm', txn.get('accounts', 'm')), /promise/);
  await refuses((txn) => txn.put('accounts', 'm', { cents: 2, email: undefined }), /omits fields/);
  await refuses((txn) => txn.rows('accounts', { key: undefined }), /undefined/);
  for (const range of [{ key: { tenant: undefined } }, { to: undefined }, { from: [undefined] }]) await refuses((txn) => txn.rows('accounts', range), /undefined/);
  await refuses((txn) => txn.put('accounts', 'm', { cents: 2, email: NaN }), /email must be text/);
  await refuses((txn) => txn.rows('accounts', { start: 'a' }), /"start" is unknown/);
  await refuses((txn) => txn.get('acounts', 'm').catch(() => txn.remove('accounts', 'm')), /acounts/);
  await refuses((txn) => (txn.remove('accounts', 'm'), txn.get('accounts', 'n').catch(() => {})), /first write/);
  await refuses((txn) => (txn.remove('accounts', 'm'), assert.throws(() => txn.put('accounts', 'n'))), /undefined/);
  await refuses((txn) => txn.get('accounts', 'none') && txn.remove('accounts', 'm'), /Await each read/);
  await refuses(async (txn) => (txn.get('accounts', 'none'), await txn.get('accounts', 'm'), txn.remove('accounts', 'm')), /Await each read/);
  await refuses((txn) => (withdraw(txn, 'm', 1).catch(() => {}), txn.remove('accounts', 'm')), /Await each read/);
  await refuses(function* (txn) { yield txn.remove('accounts', 'm'); }, /generator/);
  await refuses(async (txn) => (await txn.get('accounts', 'n'), client.transact((inner) => withdraw(inner, 'm', 1))), /within another/);
  const kept = await client.transact((txn) => txn);
  assert.throws(() => kept.remove('accounts', 'm'), /has ended/);
  assert.equal(await centsOf(client, 'm'), 1n);
});

test('a function may write while reads that it has begun earlier are running', async (context) => {
  const client = connect(context, members);
  await Promise.all(['p', 'q'].map((name) => store(client, name, 10)));
  assert.deepEqual(await client.transact((txn) => Promise.all(['p', 'q'].map((name) => withdraw(txn, name, 1)))), [9n, 9n]);
});

test('concurrent reads all join the basis, and a conflict that was caught still ends the attempt', async (context) => {
  const client = connect(context, members);
  const names = ['n1', 'n2', 'n3', 'n4'];
  for (const changed of names) {
    let runs = 0;
    const seen = await client.transact(async (txn) => {
      const rows = await Promise.all(names.map((name) => txn.get('accounts', name)));
      if (++runs === 1) await store(client, changed, 5);
      await txn.get('accounts', 'other').catch(() => {});
      return rows[names.indexOf(changed)]?.cents;
    });
    assert.equal(seen, 5n);
  }
});

test('a rerun follows the conflicts to the first result, and too many conflicts name the row', async (context) => {
  const client = connect(context, members);
  await store(client, 'r', 100);
  let runs = 0;
  const pay = async (txn, name, cents) => {
    const left = await withdraw(txn, name, cents);
    if (++runs < 3) await store(client, 'r', 100 + runs);
    return left;
  };
  const call = (requestId, options) => client.transact(pay, { requestId, name: 'pay', args: ['r', 80], ...options });
  assert.equal(await call('invoice'), 22n);
  assert.equal(await call('invoice'), 22n);
  await assert.rejects(call('other'), RangeError);
  await store(client, 'r', 580);
  assert.equal(await call('other'), 500n);  // its failure has had no effect
  await assert.rejects(call('invoice', { name: 'refund' }), /already used/);
  await assert.rejects(call('invoice', { args: ['r', 81] }), /already used/);
  await assert.rejects(client.transact(pay, { requestId: 'new' }), /needs a `name`/);
  await assert.rejects(call('new', { args: ['r', 80, new (class { #cents = 5; get cents() { return this.#cents; } })()] }), /compares `args`/);
  assert.equal(await centsOf(client, 'r'), 500n);
  const unlucky = async (txn) => (await withdraw(txn, 'r', 1), store(client, 'r', ++runs));
  await assert.rejects(client.transact(unlucky, { timeoutMs: 4000 }), (error) => error instanceof Conflict && /the row "r"/.test(error.message));
});

test('a lost answer is reported with its id', async (context) => {
  const client = connect(context, members);
  await store(client, 'l', 100);
  const lossy = await relay(context, (response, status, body, path) => path.includes('commit') ? response.destroy() : response.writeHead(status).end(body));
  const pay = (txn) => withdraw(txn, 'l', 30);
  const unknown = await connect(context, [lossy], undefined, 3000).transact(pay, { name: 'pay', args: [] }).catch((error) => error);
  assert.ok(unknown instanceof OutcomeUnknown);
  assert.equal(await client.transact(pay, { requestId: unknown.requestId, name: 'pay', args: [] }), 70n);
  assert.equal(await centsOf(client, 'l'), 70n);
  const unnamed = await connect(context, [lossy], undefined, 3000).transact(pay).catch((error) => error);
  assert.equal(await client.transact(pay, { requestId: unnamed.requestId }), 40n);
  assert.equal(await centsOf(client, 'l'), 40n);
});

test('only a request id needs a result that can be kept, and a repeated call gets its types', async (context) => {
  const client = connect(context, members);
  const returning = (result) => (txn) => (txn.put('accounts', 'x', { cents: 1, email: null }), result);
  for (const result of [[undefined], new URL('http://a/'), 'x'.repeat(1e5)]) assert.equal(await client.transact(returning(result)), result);
  const options = { requestId: 'types', name: 'types', args: [] };
  await assert.rejects(client.transact(returning(new URL('http://a/')), options), /the result of the function/);
  const result = { a: [undefined, 1n, -0, NaN, new Date(5), Uint8Array.of(65), new Map([[1, new Set(['2'])]])] };
  await client.transact(returning(result), options);
  assert.deepEqual(await client.transact(returning(null), options), result);
});

test('a timeout or a signal ends the wait for a function, which cannot write afterwards', async (context) => {
  const client = connect(context, members);
  let kept;
  const silent = (txn) => (kept = txn, new Promise(() => {}));
  await assert.rejects(client.transact(silent, { timeoutMs: 50 }), { code: 'timeout' });
  await assert.rejects(client.transact(silent, { signal: AbortSignal.timeout(50) }), { name: 'TimeoutError' });
  assert.throws(() => kept.remove('accounts', 'a'), /has ended/);
});

test('commits run side by side', async (context) => {
  const count = 5;
  const held = [];
  const gathering = await relay(context, (response, status, body, path) => {
    const answer = () => response.writeHead(status).end(body);
    if (!path.includes('commit')) answer();
    else if (held.push(answer) >= count) held.forEach((one) => one());
  });
  const client = connect(context, [gathering]);
  await Promise.all(Array.from({ length: count }, (_, at) => store(client, `side${at}`, at)));
  assert.equal(held.length, count);
});

test('withdrawals are exact through a killed leader', async (context) => {
  await store(connect(context, members), 'k', 1000);
  const results = [];
  await Promise.all([0, 1, 2].map(async (first) => {
    const client = connect(context, [...members.slice(first), ...members.slice(0, first)]);
    for (let count = 0; count < 30; ++count) {
      if (results.push(await client.transact((txn) => withdraw(txn, 'k', 1))) === 10) (await cluster.leader()).end();
    }
  }));
  assert.deepEqual(results.sort(), Array.from({ length: 90 }, (_, at) => BigInt(910 + at)));
});

test('a row that is read and written keeps its bytes', async (context) => {
  const typed = new Cluster(process.env.DECLARED_TABLES, { VERSION: 'values' });
  context.after(() => typed.remove());
  await typed.start(1, ['--auto-migrate']);
  const client = connect(context, typed.members);
  const ref = '123e4567-e89b-12d3-a456-426614174000';
  const sample = (level) => [new Uint8Array([255]), null, true, -128, -(2n ** 63n), 2n ** 64n - 1n, 0.1, level, '-12.50', 'paid', '2026-02-01',
    '2026-02-01T10:00:00.000001Z', '-PT1M', [null, 'ü'], ['shipped', 'open'], [0, 255],
    { b: '2026-01-02T00:00:00Z', a: '2026-01-01T00:00:00Z' }, [[10, true], [9, false], [10, false]],
    [0, ref], ['1.00', '2026-02-01', [['2.00', '2026-02-02', []]]]];
  const stored = async () => (await (await typed.members[0].fetch('/tables/samples')).json()).rows;
  const all = new Set();
  for (const level of [0, -0, 1, 1e300, 2.5e16, 5e-324, 10n ** 17n, 10n ** 19n, NaN, -Infinity]) {
    await patiently(() => client.transact((txn) => txn.put('samples', ref, sample(level))));
    const first = await stored();
    await client.transact(async (txn) => (await txn.rows('samples')).forEach(({ key, value }) => txn.put('samples', key, value)));
    assert.deepEqual(await stored(), first);
    all.add(JSON.stringify(first));
  }
  assert.equal(all.size, 10);
  const first = await stored();
  const { PlainDate, Instant, Duration } = globalThis.Temporal;
  const temporal = [PlainDate.from('2026-02-01'), Instant.from('2026-02-01T10:00:00.000001Z'), Duration.from({ minutes: -1 })];
  await client.transact((txn) => txn.put('samples', ref, sample(-Infinity).toSpliced(10, 3, ...temporal)));
  assert.deepEqual(await stored(), first);
});
