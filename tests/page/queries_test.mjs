// The queries of the status page, and what it shows to the holders of named tokens.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Auction, large, markup } from './auction.mjs';
import { closeBrowser, faults, looksGood, open, text } from './browser.mjs';
import { eventually } from './cluster.mjs';

const desktop = ['desktop', 'light'];
const auction = new Auction();
let member, page;

const says = (page, selector, wanted) => eventually(async () => assert.match(await text(page, selector), wanted));
const names = (page, selector, wanted) =>
  eventually(async () => assert.deepEqual(await page.locator(selector).allTextContents(), wanted));
const showsExactly = (page, selector, wanted) => eventually(async () => {
  const shown = await page.locator(selector).first().innerText();
  assert.ok(shown.includes(wanted), `${wanted} is not in ${shown}`);
});

async function run(page, query, ...values) {
  await page.locator('#query').selectOption(query);
  for (const [i, value] of values.entries()) await page.locator('#arguments input').nth(i).fill(value);
  await page.getByRole('button', { name: 'Run' }).click();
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
  await names(page, '#query option', ['board', 'history', 'my_bids']);
  await run(page, 'board');
  await showsExactly(page, '#result', `"title": "${markup}"`);
  await showsExactly(page, '#result', `"price": ${large}`);
  await says(page, '#outcome', /^The result as of log entry \d+:$/);
});

test('the table browser is as exact', async () => {
  await page.getByRole('button', { name: 'lots', exact: true }).click();
  await showsExactly(page, '#rows td code', `"title":"${markup}","seller":"seller","price":${large},`);
  await looksGood(page, 'query');
});

test('the form shows the types of the parameters, and a page leads to the next one', async () => {
  await run(page, 'history', '2');
  await names(page, '#arguments label', ['Argument 1: i64', 'Argument 2: text']);
  await says(page, '#arguments p', /^Returns struct\(bids:list\(struct\(lot:i64, amount:i64, bidder:text\)\), next:text\)$/);
  await says(page, '#result', /"amount": 31/);
  const { bids, next } = JSON.parse(await page.locator('#result').innerText());
  assert.equal(bids.length, 20);
  await looksGood(page, 'history');
  await run(page, 'history', '2', JSON.stringify(next));
  await says(page, '#result', /^{ "bids": \[ {"lot": 2, "amount": 11, "bidder": "alice"} \], "next": "" }$/);
});

test('a large argument arrives exactly', async () => {
  const request = page.waitForRequest('**/queries/history');
  await run(page, 'history', `${large}`, '""');
  assert.equal((await request).postData(), `[${large},""]`);
});

test('wrong arguments give an error in place of the result', async () => {
  await run(page, 'history', '2', markup);
  await says(page, '#outcome', /^Argument 2 is not JSON/);
  await run(page, 'history', '"two"', '""');
  await says(page, '#outcome', /argument 1/);
  assert.equal(await page.locator('#result').textContent(), '');
  await looksGood(page, 'wrong');
});

test('a live query follows the commands, also after its member has restarted, until it is switched off', async () => {
  await page.locator('#query').selectOption('board');
  await page.getByLabel('Follow live').check();
  await says(page, '#outcome', /^Live/);
  await auction.bid('alice', 1, large + 2n);
  await showsExactly(page, '#result', `"price": ${large + 2n}`);
  await member.end();
  await says(page, '#outcome', /^Disconnected/);
  member.start();
  await auction.run('status', '--wait');
  await auction.bid('bob', 1, large + 4n);
  await showsExactly(page, '#result', `"price": ${large + 4n}`);
  const ended = page.waitForEvent('requestfailed', (request) => request.url().endsWith('/board?watch'));
  await page.getByLabel('Follow live').uncheck();
  await ended;
  await says(page, '#outcome', /^The result/);
});

test('a token that may not administer sees its own tables and queries, until it is revoked', async () => {
  const token = await auction.admit('carol', '--query', 'board', '--query', 'my_bids', '--read', 'lots');
  const pages = await Promise.all([desktop, ['narrow', 'dark']].map((look) => open(member, look, { token })));
  for (const page of pages) {
    await says(page, '#verdict', /Limited view.*carol.*administer/);
    await names(page, '#query option', ['board', 'my_bids']);
    await says(page, '#list', /^Name Rows lots 2/);
    assert.doesNotMatch(await text(page, '#list'), /bids|tokens/);
    await showsExactly(page, '#rows td code', `"title":"${markup}","seller":"seller","price":${large + 4n},`);
    await page.getByLabel('Follow live').check();
    await showsExactly(page, '#result', markup);
    await looksGood(page, 'limited');
  }
  const [search, keys] = [pages[1].locator('input[name=prefix]'), '#rows th code'];
  await search.fill('2');
  await names(pages[1], keys, ['2']);
  await search.fill('[');
  await says(pages[1], '#rows', /^No key in lots begins with/);
  await search.fill('');
  await pages[1].getByRole('button', { name: 'lots.by_open' }).click();  // an index is a table of bytes
  await pages[1].getByLabel('Hex').check();
  await names(pages[1], '#rows td code', ['08 00', '08 00']);

  await auction.run('token', 'revoke', 'carol');
  await says(pages[0], '#verdict', /No access.*revoked/);
  assert.equal(await text(pages[0], 'main'), '');
  await looksGood(pages[0], 'revoked');
  for (const page of pages) await page.close();
});

test('a token that may see nothing is told so', async () => {
  const page = await open(member, ['phone', 'light'], { token: auction.tokens.seller });
  await says(page, 'main', /no table that your token may read.*no query that your token may run/);
  await looksGood(page, 'nothing');
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
