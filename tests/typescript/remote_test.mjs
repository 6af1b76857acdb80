// The TypeScript client in Node.js, against three members of the auction.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as dial, createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { Client, newRequestId, OutcomeUnknown, Rejected } from '../../lib/typescript/src/index.js';
import { Auction, large } from '../page/auction.mjs';
import { connect, listen, patiently, Seen, transports, UncompressedSocket } from './support.mjs';

const auction = new Auction();
const { members, tokens } = auction;
const newLot = async () => Number(await auction.openLot('lot', 0));

before(async () => {
  await auction.start(3);
  await auction.admit('web', '--command', 'bid', '--query', '*', '--command', 'flotilla:sign_in');
});
after(() => auction.remove());

/// Runs a test with calls and queries on sockets, and over HTTP.
function testBothWays(title, run) {
  for (const [name, socket] of Object.entries({ socket: UncompressedSocket, http: undefined })) {
    test(`${name}: ${title}`, (context) => {
      globalThis.WebSocket = socket;
      return run(context, name);
    });
  }
}

/// Stands between a client and the first member. If there is `onCommand`, it gets the client's connection in place of the reply.
async function relay(context, onCommand, reply = '"result"') {
  const state = { sent: '', connections: 0 };
  const server = createServer((client) => {
    ++state.connections;
    const member = dial(new URL(members[0].url).port, '127.0.0.1');
    client.on('data', (bytes) => { state.sent += bytes; }).pipe(member);
    member.on('data', (bytes) => onCommand && bytes.includes(reply) ? onCommand(client) : client.write(bytes));
    for (const [one, other] of [[client, member], [member, client]]) one.on('error', () => {}).on('close', () => other.destroy());
  });
  context.after(() => server.close());
  return Object.assign(state, { address: await listen(server) });
}

async function asWeb(method, path, body) {
  const answer = await members[0].fetch(path, { method, body, headers: { Authorization: `Bearer ${tokens.web}` }, signal: null });
  assert.ok(answer.ok);
  return answer;
}
const signIn = (seconds) => auction.signIn('web', 'ann', seconds);

testBothWays('values arrive exactly, and errors have their types', async (context) => {
  const client = connect(context, members, `${tokens.member}\n`);
  const values = [large, -large, 2n ** 53n - 1n, 0.1234567890123456, 1e300, `\\"${large}\\`, '💩', Uint8Array.of(0xff, 0), null];
  assert.deepEqual((await client.sql(`SELECT ${values.map(() => '?')}`, values)).rows, [values]);
  const lot = await client.call('open_lot', { title: 'large', price: large });
  const tooLow = await client.call('bid', { lot, amount: large }).catch((error) => error);
  assert.ok(tooLow instanceof Rejected);
  assert.deepEqual([tooLow.name, tooLow.data, tooLow.fields], ['too_low', [large], { price: `${large}` }]);
  await assert.rejects(client.query('a/b?'), { code: 'unknown_command', message: /"a\/b\?"/ });
  await assert.rejects(client.call('bid', { lot, amount: 2 ** 53 }), /may have been rounded/);
  await assert.rejects(connect(context, members, tokens.bob).call('close_lot', [lot]), { name: 'Denied', status: 403 });
  await assert.rejects(connect(context, members, () => 'wrong').query('board'), { name: 'Denied', status: 401 });
});

test('mistakes are refused before anything is sent', async (context) => {
  const between = await relay(context);
  const client = connect(context, [between], tokens.member);
  await assert.rejects(client.sql('SELECT ?', [2 ** 53]), /as a bigint/);
  for (const wrong of [undefined, () => 1, Promise.resolve(1), '\ud83d']) await assert.rejects(client.call('bid', [wrong]), TypeError);
  for (const wrong of ['text', { requestID: 'a' }, { requestId: '' }]) await assert.rejects(client.call('bid', [], wrong), TypeError);
  await assert.rejects(client.query('history', 1, ''), /are an array/);
  await assert.rejects(client.query('board', [], { timeoutMs: Infinity }), RangeError);
  await assert.rejects(client.sql('SELECT ?', [new Date()]), TypeError);
  assert.throws(() => client.live('board', [], () => {}), /onResult and onError/);
  assert.throws(() => client.live('my_bids', ['ü'.repeat(40_000)], new Seen()), /at most/);
  for (const wrong of ['', [], '/db', 'ws://127.0.0.1:1', '127.0.0.1:port']) assert.throws(() => new Client(wrong), /address/);
  client.close();
  await assert.rejects(client.call('bid'), { code: 'closed' });
  assert.equal(between.connections, 0);
});

test('request ids are unique, and begin with the time', () => {
  const begin = Date.now();
  const ids = Array.from({ length: 1000 }, newRequestId);
  assert.equal(new Set(ids).size, 1000);
  assert.match(ids[0], /^\w{8}-\w{4}-7\w{3}-[89ab]\w{3}-\w{12}$/);
  const time = parseInt(ids[0].replace('-', '').slice(0, 12), 16);
  assert.ok(begin <= time && time <= Date.now());
});

testBothWays('a command whose reply is lost counts once, and an error says whether it may have run', async (context, way) => {
  const lot = await newLot();
  const losing = await relay(context, (connection) => connection.destroy());
  const client = connect(context, [losing, members[1]], tokens.bob);
  await client.call('bid', { lot, amount: 1 });  // a second run would be too low
  const refusing = await relay(context, (connection) => connection.destroy(), 'too_low');
  await assert.rejects(connect(context, [refusing, members[1]], tokens.bob).call('bid', { lot, amount: 1 }), Rejected);

  const revoking = await relay(context, (connection) => auction.run('token', 'revoke', `eve-${way}`).then(() => connection.destroy()));
  const eve = connect(context, [revoking, members[0]], await auction.admit(`eve-${way}`, '--command', 'bid'));
  await assert.rejects(eve.call('bid', { lot, amount: 2 }), { name: 'OutcomeUnknown', message: /revoked/ });

  const closing = connect(context, [await relay(context, () => closing.close())], tokens.bob);
  const unknown = await closing.call('bid', { lot, amount: 3 }).catch((error) => error);
  assert.ok(unknown instanceof OutcomeUnknown);
  await client.call('bid', { lot, amount: 3 }, { requestId: unknown.requestId });
  assert.deepEqual((await client.query('history', [lot, ''])).bids.map(({ amount }) => amount), [3n, 2n, 1n]);
});

test('a session reads its own writes', async (context) => {
  globalThis.WebSocket = undefined;
  const between = await relay(context);
  const client = connect(context, [between], tokens.bob);
  const lot = await newLot();
  await client.query('board');
  const earlier = client.index;
  await client.call('bid', { lot, amount: 1 });
  const written = client.index;
  assert.ok(written > earlier);
  assert.equal((await client.query('history', [lot, ''], { consistency: 'session' })).bids.length, 1);
  assert.ok(between.sent.includes(`consistency=at_least%3A${written} `));
});

testBothWays('a retry under a renewed sign-in counts once', async (context) => {
  const lot = await newLot();
  const ending = await relay(context, (connection) => asWeb('DELETE', '/sign-ins/ann').then(() => connection.destroy()));
  const token = context.mock.fn(() => signIn(3600));
  const client = connect(context, [ending, members[0]], token);
  await client.call('bid', { lot, amount: 1 });
  await asWeb('DELETE', '/sign-ins/ann');
  await Promise.all([1, 2, 3].map(() => client.query('board')));
  assert.equal(token.mock.callCount(), 3);
});

test('more queries than a socket carries get another one', async (context) => {
  [[, globalThis.WebSocket]] = transports;
  const client = connect(context, members, tokens.member);
  const all = Array.from({ length: 300 }, () => new Seen());
  all.forEach((seen, number) => client.liveSql('SELECT ?', [number], seen));
  await patiently(() => all.forEach((seen, number) => assert.deepEqual(seen.last.value.rows, [[BigInt(number)]])));
});

test('a live query takes no older result from another cluster', async (context) => {
  const other = new Auction();
  context.after(() => other.remove());
  await other.start(1);
  const seen = new Seen();
  for (let count = 0; count < 30; ++count) await newLot();
  connect(context, [members[0], ...other.members], tokens.member).live('board', [], seen);
  await patiently(() => assert.ok(seen.last.value));
  await members[0].end();
  context.after(() => members[0].start());
  await seen.fails({ message: /older than the last result/ });
});

for (const [name, socket] of transports) {
  const liveTest = (title, run) => test(`${name}: ${title}`, async (context) => {
    globalThis.WebSocket = socket;
    await auction.run('status', '--wait');
    await run(context, await newLot(), new Seen());
  });

  liveTest('a query ends when it is stopped, refused or revoked', async (context, lot, seen) => {
    const client = connect(context, members, await auction.admit(name, '--query', '*', '--sql', '--read', 'bids'));
    const [stopped, refused, sum] = [new Seen(), new Seen(), new Seen()];
    const first = client.live('history', [lot, ''], stopped);
    const wrong = client.live('history', [], refused);
    const live = client.live('history', [lot, ''], seen);
    client.liveSql('SELECT sum(amount) FROM bids WHERE lot = ?', [lot], sum);
    await refused.fails({ status: 400 });
    await stopped.showsBid(undefined);
    first.stop();
    await auction.bid('bob', lot, large);
    await seen.showsBid(large);
    await patiently(() => assert.deepEqual(sum.last.value.rows, [[large]]));
    assert.deepEqual([wrong.hasEnded, live.hasEnded], [true, false]);
    await auction.run('token', 'revoke', name);
    await seen.fails({ name: 'Denied', message: /revoked/ });
    assert.ok(live.hasEnded);
    assert.deepEqual(stopped.last.value.bids, []);
  });

  liveTest('an expired sign-in is renewed, also after a failure, or ends the query', async (context, lot, seen) => {
    const short = await signIn(2);
    const sources = [() => short, () => { throw new Error('offline'); }, () => signIn(3600)];
    const fixed = new Seen();
    connect(context, members, () => sources.shift()()).live('history', [lot, ''], seen);
    connect(context, members, () => short).live('history', [lot, ''], fixed);
    await fixed.fails({ name: 'Denied', message: /expired/ });
    await patiently(() => assert.equal(sources.length, 0));
    await auction.bid('bob', lot, 1);
    await seen.showsBid(1n);
    assert.ok(seen.all.some(({ error }) => /offline/.test(error)));
  });

  liveTest('calls and queries leave a frozen member', async (context, lot, seen) => {
    const client = connect(context, members, tokens.bob);
    client.live('history', [lot, ''], seen);
    await seen.showsBid(undefined);
    members[0].process.kill('SIGSTOP');
    context.after(() => members[0].process.kill('SIGCONT'));
    await client.call('bid', { lot, amount: 1 });
    await seen.showsBid(1n);
    assert.ok(seen.all.some(({ error }) => error?.name === 'Unavailable'));
  });

  liveTest('a member that is cut off does not look current', async (context, lot, seen) => {
    const [alone, ...others] = members;
    const client = connect(context, [alone], tokens.bob);
    client.live('history', [lot, ''], seen);
    await seen.showsBid(undefined);
    await auction.end(others);
    // This is the reason of /readyz, which comes long before the member ends the connection.
    await seen.fails({ name: 'Unavailable', message: /leader\)$/ });
    const late = new Seen();
    connect(context, [alone], tokens.bob).live('board', [], late);
    await late.fails({ message: /leader/ });
    assert.ok(late.all.every(({ error }) => error));
    assert.ok(await client.query('board', [], { consistency: 'session' }));
    await assert.rejects(client.query('board', [], { timeoutMs: 100 }), { name: 'Unavailable' });
    // A refused connection leaves no doubt about the command.
    await assert.rejects(connect(context, [...others, alone], 'wrong').call('bid'), { name: 'Denied' });
    for (const member of others) member.start();
    await seen.showsBid(undefined);
  });
}

test('a member cuts off a socket that sends no token, and one that never reads', { timeout: 200_000 }, async () => {
  const [mute, sleeper] = [1, 2].map(() => new WebSocket(`ws://${members[0].address}/live`));
  const told = once(mute, 'message');
  await once(sleeper, 'open');
  sleeper.pause();
  sleeper.send(JSON.stringify({ token: tokens.member }));
  const text = randomBytes(7500).toString('base64');  // compression must not make the results fit into the network's buffers
  for (let id = 0; id < 20; ++id) sleeper.send(JSON.stringify({ id, sql: `SELECT ${Array(100).fill('?1')}`, args: [text] }));
  for (; sleeper.readyState === WebSocket.OPEN; await pause(500)) sleeper.pong();  // only a write shows the end
  assert.match(String(await told), /no token has arrived/);
});
