// The TypeScript client in a browser, with a round trip of 150 ms. bench.mjs measures its speed there.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { faults } from './browser.mjs';
import { eventually } from './cluster.mjs';
import { openDistantPage } from './distant.mjs';

const { auction, links, page, close } = await openDistantPage();
after(close);

const openLots = (title, count) => page.evaluate(([title, length]) => Promise.all(Array.from({ length }, (_, price) =>
  window.client.call('open_lot', { title, price }))), [title, count]);
const pricesOf = (title) => page.evaluate(async (title) =>
  (await window.client.sql('SELECT price FROM lots WHERE title = ? ORDER BY key', [title])).rows.flat(), title);

test('300 calls at once run in their order, and none runs twice although their leader is killed', async () => {
  const [leader] = auction.members;
  await auction.lead(leader);
  // The client sends its last calls only after the first answers, and the link delays them in this process.
  const killer = setInterval(() => links[0].received > 1000 && leader.process.kill('SIGKILL'), 5);
  const sockets = [];
  page.on('websocket', (socket) => sockets.push(socket.url()));
  await openLots('burst', 300).finally(() => clearInterval(killer));
  assert.ok(sockets.some((url) => !url.includes(links[0].address)), 'the leader has answered all calls');
  assert.deepEqual(await pricesOf('burst'), [...Array(300).keys()].map(BigInt));
});

test('one changed row among 2,000 sends under 2 KB', async (context) => {
  const lots = await openLots('A lot with a title that is as long as those of real ones, or even longer: für 5 €', 2000);
  const received = () => links.reduce((sum, link) => sum + link.received, 0);
  const statement = 'SELECT key, title, seller, price, winner FROM lots WHERE key >= ? ORDER BY price';
  const shows = (check) => eventually(async () => check(await page.evaluate(() => window.rows)));
  const first = received();
  await page.evaluate(([statement, lot]) => {
    window.client.liveSql(statement, [lot], { onResult({ rows }) { window.rows = rows; }, onError: reportError });
  }, [statement, lots[0]]);
  await shows((rows) => assert.equal(rows.length, 2000));
  const second = received();
  await auction.bid('bob', lots[700], 1500);  // this also moves the row
  await shows((rows) => assert.ok(rows.some((row) => row[4] === 'bob')));
  const [whole, change] = [second - first, received() - second];
  const { rows } = await page.evaluate(([statement, lot]) => window.client.sql(statement, [lot]), [statement, lots[0]]);
  await shows((shown) => assert.deepEqual(shown, rows));
  const size = Buffer.byteLength(JSON.stringify(rows, (_, value) => typeof value === 'bigint' ? Number(value) : value));
  context.diagnostic(`${size} bytes of JSON were sent in ${whole}, and the change in ${change}`);
  assert.ok(change < 2000 && whole < size / 4);
});

test('over HTTP, a burst of queries holds up no call', async () => {
  const done = await page.evaluate(async () => {
    // Only a client without a token takes no sockets, but a page on another origin needs one.
    const { Cluster } = await import('./flotilla-db/cluster.js');
    Object.defineProperty(Cluster.prototype, 'hasSockets', { value: false });
    const client = new window.Client(window.addresses.slice(1), { token: window.token });
    let answers = 0;
    const queries = Array.from({ length: 100 }, (_, number) => client.sql('SELECT ?', [number]).then(() => ++answers));
    await new Promise((sent) => setTimeout(sent));
    await client.call('open_lot', { title: 'between', price: 0 });
    const early = answers;
    await Promise.all(queries);
    return { early, answers };
  });
  assert.ok(done.early < 50 && done.answers === 100, JSON.stringify(done));
});

test('the page has had no error', () => assert.deepEqual(faults, []));
