// The queries of the console, and what it shows to the holders of named tokens.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Auction, large, markup } from './auction.mjs';
import { closeBrowser, faults, looksGood, open, text } from './browser.mjs';
import { choose, column, desktop, headings, press, row, says, shows, visit } from './console.mjs';

const auction = new Auction();
let member, page;

const title = `${row(1)}:nth-of-type(2)`;
const price = `${row(1)}:nth-of-type(4)`;

async function run(page, query, ...values) {
  await visit(page, `queries?name=${query}`);
  for (const [i, value] of values.entries()) await page.getByLabel(`Argument ${i + 1}`).fill(value);
  await press(page, 'Run');
}

async function runJson(page, json) {
  await page.getByLabel('Edit as JSON').check();
  await page.getByLabel('Arguments').fill(json);
  await press(page, 'Run');
}

before(async () => {
  await auction.start(1);
  [member] = auction.members;
  await auction.openLot(markup, large);
  await auction.openLot('Ship\'s bell', 10);
  for (let amount = 11; amount <= 31; ++amount) await auction.bid(amount % 2 ? 'alice' : 'bob', 2, amount);
  page = await open(member, desktop, { token: auction.tokens.member });
});

after(async () => {
  await closeBrowser();
  await auction.remove();
});

test('a result has the names of its fields, and its numbers and texts are exact', async () => {
  await run(page, 'board');
  await shows(page, '#list bdi', ['board', 'history', 'my_bids']);
  await shows(page, headings, ['id', 'title', 'seller', 'price', 'winner', 'is_open']);
  await shows(page, row(1), [1, markup, 'seller', large, '«null»', true]);
  await says(page, '#outcome', /^The result as of log entry \d+:$/);
});

test('the table browser is as exact', async () => {
  await visit(page, 'tables?name=lots');
  await shows(page, row(1), [1, 1, markup, 'seller', large, '«null»', true]);
  await looksGood(page, 'query');
});

test('the form shows the types of the parameters, and a page leads to the next one', async () => {
  await run(page, 'history', '2');
  await shows(page, '#arguments label', ['Argument 1 i64', 'Argument 2 text']);
  await shows(page, '#returns', ['Returns {bids: list({lot: i64, amount: i64, bidder: text}), next: text}']);
  await shows(page, row(1), [2, 31, 'alice']);
  const { bids, next } = JSON.parse(await page.locator('#result pre').textContent());
  assert.equal(bids.length, 20);
  await looksGood(page, 'history');
  await runJson(page, JSON.stringify([2, next]));
  await shows(page, column(2), [11]);
  await page.reload();
  await shows(page, column(2), [11]);
});

test('a live result names its arguments, also after the form has got others', async () => {
  await run(page, 'history', '2');
  await page.getByLabel('Follow live').check();
  await page.getByLabel('Argument 1').fill('1');
  await says(page, '#outcome', /^Live. The result for \[2,""\] as of/);
  await visit(page, 'queries?name=history&args=[1,""]&live=yes');
  await says(page, '#outcome', /comes from a link/);
});

test('a large argument arrives exactly', async () => {
  const request = page.waitForRequest(/\/queries\/history/);
  await run(page, 'history', `${large}`);
  assert.equal((await request).postData(), `[${large},""]`);
});

test('wrong arguments give an error in place of the result', async () => {
  await runJson(page, markup);
  await says(page, '#outcome', /^Arguments: this is not JSON/);
  await run(page, 'history', 'two');
  await says(page, '#outcome', /argument 1/);
  assert.equal(await page.locator('#result').textContent(), '');
  await looksGood(page, 'wrong');
});

test('a live query follows the commands, also after its member has restarted, until it is switched off', async () => {
  await visit(page, 'queries?name=board');
  await page.getByLabel('Follow live').check();
  await says(page, '#outcome', /^Live/);
  await auction.bid('alice', 1, large + 2n);
  await shows(page, price, [large + 2n]);
  await member.end();
  await says(page, '#outcome', /^Disconnected/);
  member.start();
  await auction.run('status', '--wait');
  await auction.bid('bob', 1, large + 4n);
  await shows(page, price, [large + 4n]);
  const ended = page.waitForEvent('requestfailed', (request) => request.url().endsWith('/board?watch'));
  await page.getByLabel('Follow live').uncheck();
  await ended;
  await says(page, '#outcome', /^The result/);
});

test('a frozen member ends the claim that a result is live, and the wait for a view', async (t) => {
  await page.getByLabel('Follow live').check();
  await says(page, '#outcome', /^Live/);
  const other = await open(member, desktop, { token: auction.tokens.member });
  t.after(() => member.process.kill('SIGCONT'));
  member.process.kill('SIGSTOP');
  await Promise.all([page.getByText('Disconnected, so').waitFor(), press(other, 'Schema')]);
  await says(other, '#view', /does not answer/);
  member.process.kill('SIGCONT');
  await says(page, '#outcome', /^Live/);
  await press(other, 'Try again');
  await says(other, '#view', /by_open/);
  await other.close();
});

test('a token that may not administer sees its own tables and queries, until it is revoked', async () => {
  const token = await auction.admit('carol', '--query', 'board', '--query', 'my_bids', '--read', 'lots');
  const pages = await Promise.all([desktop, ['narrow', 'dark']].map((look) => open(member, look, { token })));
  for (const page of pages) {
    await says(page, '#verdict', /Limited view.*carol.*administer/);
    await press(page, 'Tables');
    await shows(page, '#list a', ['lots 2']);
    await shows(page, row(1), [1, 1, markup, 'seller', large + 4n, 'bob', true]);
    await choose(page, '#index', 'by_open');
    await shows(page, column(1), [1, 2]);
    await press(page, 'Queries');
    await shows(page, '#list bdi', ['board', 'my_bids']);
    await page.getByLabel('Follow live').check();
    await shows(page, title, [markup]);
    await looksGood(page, 'limited');
  }

  await auction.run('token', 'revoke', 'carol');
  await says(pages[0], '#verdict', /No access.*revoked/);
  assert.equal(await text(pages[0], '#view'), '');
  await looksGood(pages[0], 'revoked');
  for (const page of pages) await page.close();
});

test('a token that may see nothing is told so', async () => {
  const page = await open(member, ['phone', 'light'], { token: auction.tokens.seller });
  await press(page, 'Commands');
  await shows(page, '#list bdi', ['close_lot', 'open_lot']);
  await press(page, 'Tables');
  await says(page, 'main', /no table that your token may read/);
  await press(page, 'Queries');
  await says(page, 'main', /no query that your token may run/);
  await looksGood(page, 'nothing');
});

test('a token in the address signs in, and then leaves the address and its links', async () => {
  const tab = await page.context().browser().newPage();
  await tab.goto(`http://:${auction.tokens.alice}@${member.address}/#queries`, { waitUntil: 'commit' });
  await says(tab, '#caller', /alice/);
  assert.equal(tab.url(), `${member.url}#queries`);
  assert.equal(await tab.locator('#tab-sql').evaluate(({ href }) => href), `${member.url}#sql`);
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
