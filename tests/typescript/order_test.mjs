// The order of the TypeScript client's calls, aborting them, signing out, and large results, against three members of the auction.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { WebSocket } from 'ws';
import { Client, OutcomeUnknown } from '../../lib/typescript/src/index.js';
import { Auction } from '../page/auction.mjs';
import { Link } from '../page/link.mjs';
import { connect, patiently, Seen } from './support.mjs';

const auction = new Auction();
const { members, tokens } = auction;
const upTo = (count) => [...Array(count).keys()];

/// The member refuses its upgrade, as a proxy without WebSockets does.
class RefusedSocket extends WebSocket {
  constructor(url) {
    super(url.replace('/live', '/elsewhere'));
  }
}
const ways = { socket: globalThis.WebSocket, http: undefined, refused: RefusedSocket };

before(async () => {
  await auction.start(3);
  await auction.admit('web', ...'--command open_lot --command bid --query * --sql --read lots --command flotilla:sign_in'.split(' '));
});
after(() => auction.remove());

async function linkTo(context, member, options) {
  const link = await Link.to(member, options);
  context.after(() => link.close());
  return link;
}

/// Each lot gets the next key, so the prices show in which order, and how often, the calls have run.
async function pricesOf(title) {
  const client = new Client(members.map(({ address }) => address), { token: tokens.member });
  const { rows } = await client.sql('SELECT price FROM lots WHERE title = ? ORDER BY key', [title]).finally(() => client.close());
  return rows.flat().map(Number);
}

/// `run` gets a title that no other test uses.
function testWays(names, title, run) {
  for (const name of names) {
    test(`${name}: ${title}`, async (context) => {
      globalThis.WebSocket = ways[name];
      await auction.run('status', '--wait');
      await run(context, context.name, name);
    });
  }
}
const testAllWays = (title, run) => testWays(Object.keys(ways), title, run);

testAllWays('calls keep their order while the leader is killed or frozen, and each runs once', async (context, title) => {
  for (const signal of ['SIGKILL', 'SIGSTOP']) {
    for (const usesLeader of [true, false]) {
      await auction.run('status', '--wait');
      const leader = await auction.leader();
      const others = members.filter((one) => one !== leader);
      const client = connect(context, usesLeader ? [leader, ...others] : [...others, leader], tokens.web);
      const own = `${title} ${signal} ${usesLeader}`;
      const calls = upTo(300).map((price) => client.call('open_lot', { title: own, price }));
      await calls[20];
      leader.process.kill(signal);
      await Promise.all(calls);
      await (signal === 'SIGSTOP' ? leader.process.kill('SIGCONT') : leader.ended.then(() => leader.start()));
      await auction.run('status', '--wait');
      assert.deepEqual(await pricesOf(own), upTo(300));
    }
  }
});

testAllWays('a refusal holds up no later call, and a query sees the calls before it', async (context, title) => {
  const client = connect(context, members, tokens.web);
  const results = await Promise.allSettled([
    client.call('open_lot', { title, price: 0 }),
    client.call('open_lot', { title, price: -1 }),
    client.call('open_lot', { wrong: 1 }),
    client.call('close_lot', [1]),
    client.call('open_lot', { title: 'too large for a socket'.repeat(5000), price: 0 }),
    client.call('open_lot', { title, price: 1 }),
    ...['linearizable', 'session'].map((consistency) => client.sql('SELECT count(*) FROM lots WHERE title = ?', [title], { consistency })),
  ]);
  assert.deepEqual(results.map(({ reason }) => reason?.status), [undefined, 422, 400, 403, 422, undefined, undefined, undefined]);
  assert.deepEqual(results.slice(-2).map(({ value }) => value.rows), [[[2n]], [[2n]]]);
});

testAllWays('calls keep their order while their sign-in ends again and again', async (context, title) => {
  let token;
  const client = connect(context, members, async () => token = await auction.signIn('web', 'ann'));
  const calls = upTo(300).map((price) => client.call('open_lot', { title, price }));
  for (const at of [10, 100, 200]) {
    await calls[at];
    await members[0].fetch('/sign-in', { method: 'DELETE', headers: { Authorization: `Bearer ${token}` } });
  }
  await Promise.all(calls);
  assert.deepEqual(await pricesOf(title), upTo(300));
});

for (const how of ['aborted', 'late']) {
  testWays(['socket', 'http'], `a call that is ${how} and stuck in the network never runs after a later one, unless it is repeated`, async (context, title) => {
    const link = await linkTo(context, members[0]);
    const client = connect(context, [link, members[1]], tokens.web);
    await client.call('open_lot', { title, price: 0 });
    link.hold();
    const controller = new AbortController();
    const stuck = client.call('open_lot', { title, price: 1 }, how === 'late' ? { timeoutMs: 1 } : { signal: controller.signal });
    const ended = stuck.then(assert.fail, (error) => error);
    if (how === 'aborted') await patiently(() => assert.ok(link.holdsAnything));
    controller.abort();
    const [unknown] = await Promise.all([ended, client.call('open_lot', { title, price: 2 })]);
    assert.ok(unknown instanceof OutcomeUnknown);
    await link.release();
    assert.deepEqual(await pricesOf(title), [0, 2]);
    const repeat = (by) => by.call('open_lot', { title, price: 1 }, { requestId: unknown.requestId });
    assert.equal(await repeat(connect(context, members, tokens.web)), await repeat(client));
    assert.deepEqual(await pricesOf(title), [0, 2, 1]);
    // Another caller has sessions of its own.
    await repeat(connect(context, members, tokens.member));
    assert.deepEqual(await pricesOf(title), [0, 2, 1, 1]);
  });
}

testWays(['socket', 'http'], 'a client whose clock is wrong by days still calls once and in order', async (context, title) => {
  const now = Date.now;
  let price = 0;
  let days;
  context.mock.method(Date, 'now', () => now() + days * 86_400_000);
  for (days of [-3, 400]) {
    const client = connect(context, members, tokens.web);
    await Promise.all(upTo(20).map(() => client.call('open_lot', { title, price: price++ })));
  }
  assert.deepEqual(await pricesOf(title), upTo(40));
});

testAllWays('a call that is aborted before it is sent has no effect', async (context, title) => {
  const client = connect(context, members, tokens.web);
  const controller = new AbortController();
  const { signal } = controller;
  const calls = upTo(30).map((price) => client.call('open_lot', { title, price }, price % 2 ? { signal } : {}));
  controller.abort(new Error('enough'));
  const results = await Promise.allSettled([...calls, client.call('open_lot', { title, price: 31 }, { signal })]);
  assert.equal(results.filter(({ reason }) => reason === signal.reason).length, 16);
  assert.deepEqual(await pricesOf(title), upTo(15).map((half) => 2 * half));
  await assert.rejects(client.call('bid', [], { signal: controller }), TypeError);
});

testAllWays('an endless query delays no call, and can be aborted', async (context, title) => {
  const client = connect(context, members, tokens.web);
  const controller = new AbortController();
  const endless = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n';
  const aborted = assert.rejects(client.sql(endless, [], { signal: controller.signal }), { name: 'AbortError' });
  await client.query('board');
  await client.call('open_lot', { title, price: 0 });
  controller.abort();
  await aborted;
  const many = await Promise.all(upTo(300).map((number) => client.sql('SELECT ?', [number])));
  assert.deepEqual(many.map(({ rows }) => rows[0][0]), upTo(300).map(BigInt));
});

testWays(['http'], 'the wait for earlier calls that make progress does not use up the timeout of the client', async (context, title) => {
  const client = connect(context, [await linkTo(context, members[0], { delayMs: 50 })], tokens.web, 5000);
  const calls = upTo(60).map((price) => client.call('open_lot', { title, price }));
  const hurried = assert.rejects(client.call('open_lot', { title, price: 60 }, { timeoutMs: 1000 }), { name: 'Unavailable' });
  await Promise.all([...calls, hurried, client.query('board')]);
  assert.deepEqual(await pricesOf(title), upTo(60));
});

testWays(['socket'], 'calls outlast the loss of the majority, and only a local query passes them', async (context, title) => {
  const [alone, ...others] = members;
  const client = connect(context, [alone], tokens.web);
  await auction.end(others);
  const calls = upTo(5).map((price) => client.call('open_lot', { title, price }));
  assert.ok(await client.query('board', [], { consistency: 'local' }));
  await assert.rejects(client.query('board', [], { consistency: 'session', timeoutMs: 3000 }), /an earlier call/);
  for (const member of others) member.start();
  await Promise.all(calls);
  assert.deepEqual(await pricesOf(title), upTo(5));
});

testWays(['socket', 'http'], 'signOut() follows the pending calls, ends all else, and asks for no new token', async (context, title) => {
  const token = context.mock.fn(() => auction.signIn('web', 'ann'));
  const client = connect(context, members, token);
  const [seen, late] = [new Seen(), new Seen()];
  const live = client.live('board', [], seen);
  await patiently(() => assert.ok(seen.last.value));
  const calls = upTo(20).map((price) => client.call('open_lot', { title, price }));
  const denied = { name: 'Denied', code: 'signed_out' };
  await Promise.all([...calls, assert.rejects(client.query('board'), denied), client.signOut(), assert.rejects(client.call('bid'), denied)]);
  assert.deepEqual(await pricesOf(title), upTo(20));
  await assert.rejects(connect(context, members, await token.mock.calls[0].result).query('board'), { status: 401 });
  client.live('board', [], late);
  await Promise.all([seen.fails(denied), late.fails(denied)]);
  assert.ok(live.hasEnded);
  assert.equal(token.mock.callCount(), 1);
  await client.signOut();
});

testWays(['socket', 'http'], 'a client never acts as another user than its first one', async (context, title) => {
  const [ann, eve] = await Promise.all(['ann', 'eve'].map((user) => auction.signIn('web', user)));
  let current = ann;
  const client = connect(context, members, () => current);
  const seen = new Seen();
  const live = client.live('board', [], seen);
  await client.call('open_lot', { title, price: 0 });
  current = eve;
  await connect(context, members, ann).signOut();
  const denied = { name: 'Denied', code: 'signed_out', message: /another user/ };
  await assert.rejects(client.call('open_lot', { title, price: 1 }), denied);
  await assert.rejects(client.query('board'), denied);
  await seen.fails(denied);
  assert.ok(live.hasEnded);
  current = tokens.web;
  await assert.rejects(client.call('open_lot', { title, price: 2 }), denied);
  current = eve;
  await client.signOut();
  await connect(context, members, eve).query('board');
  assert.deepEqual(await pricesOf(title), [0]);
});

testWays(['socket'], 'a sign-out that a frozen member has received has an unknown outcome', async (context) => {
  const token = await auction.signIn('web', 'ann');
  const [member] = members;
  member.process.kill('SIGSTOP');
  try {
    await assert.rejects(connect(context, [member], token).signOut({ timeoutMs: 1000 }), { name: 'OutcomeUnknown', message: /signOut\(\) again/ });
  } finally {
    member.process.kill('SIGCONT');
  }
});

testWays(['socket', 'http'], 'close() lets a sign-out finish', async (context) => {
  const token = await auction.signIn('web', 'ann');
  const client = connect(context, members, token);
  await Promise.all([client.signOut(), client.close()]);
  await assert.rejects(connect(context, members, token).query('board'), { status: 401 });
});

testWays(['socket', 'http'], 'null in place of a token ends calls and live queries', async (context) => {
  const client = connect(context, members, () => null);
  const seen = new Seen();
  const live = client.live('board', [], seen);
  await Promise.all([client.call('bid'), client.query('board')].map((one) => assert.rejects(one, { code: 'signed_out' })));
  await seen.fails({ name: 'Denied' });
  assert.ok(live.hasEnded);
  await client.signOut();
});

testWays(['socket'], 'a large result on a slow network is no silence, and delays no call', async (context, title) => {
  const client = connect(context, [await linkTo(context, members[0], { bytesPerSecond: 50_000 })], tokens.web);
  const text = randomBytes(45_000).toString('base64');
  const statement = `SELECT ${Array(8).fill('?1')}`;  // its repetitions are too far apart for the compression
  const seen = new Seen();
  client.liveSql(statement, [text], seen);
  let hasArrived = false;
  const single = client.sql(statement, [text]).finally(() => { hasArrived = true; });
  for (const price of upTo(20)) await client.call('open_lot', { title, price });
  assert.ok(!hasArrived && seen.all.length === 0);
  assert.deepEqual((await single).rows, [Array(8).fill(text)]);
  await patiently(() => assert.ok(seen.last.value));
  assert.deepEqual(seen.all.map(({ value }) => value?.rows), [[Array(8).fill(text)]]);
});

testWays(['socket', 'http'], 'each live result equals that of a single query', async (context, title) => {
  const client = connect(context, members, tokens.web);
  const statement = 'SELECT key, title, price, winner FROM lots WHERE title LIKE ? ORDER BY price, key';
  const lots = await Promise.all(upTo(300).map((price) => client.call('open_lot', { title: `${title} \ufeff"€😀\\${price}`, price })));
  const seen = new Seen();
  client.liveSql(statement, [`${title}%`], seen);
  for (const round of upTo(10)) {
    await client.call('bid', { lot: lots[round * 17], amount: 2n ** 53n + BigInt(round) });
    const wanted = await client.sql(statement, [`${title}%`]);
    await patiently(() => assert.deepEqual(seen.last.value, wanted));
  }
  assert.ok(seen.all.every(({ value }) => value));
});

testWays(['socket'], 'compressed messages of all sizes arrive in both directions', async (context) => {
  let sockets = 0;
  globalThis.WebSocket = class extends WebSocket {
    constructor(url) {
      super(url, { perMessageDeflate: { threshold: 0 } });
      ++sockets;
    }
  };
  const client = connect(context, [members[0]], tokens.web);
  for (let size = 0; size < 20_000; size += 23) {
    const text = randomBytes(size % 2 ? size : size % 50).toString('base64').padEnd(size, '€');
    assert.equal((await client.sql('SELECT ?', [text], { consistency: 'local' })).rows[0][0], text);
  }
  assert.equal(sockets, 1);
});

test('a program that never closes its client ends', async () => {
  const program = `import { Client } from '../../lib/typescript/src/index.js';
    const client = new Client('${members[0].address}', { token: '${tokens.web}', timeoutMs: 600_000 });
    await Promise.all([client.call('open_lot', { title: 'last', price: 7 }), client.query('board')]);`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { cwd: new URL('.', import.meta.url), timeout: 50_000 });
  assert.deepEqual(await pricesOf('last'), [7]);
});
