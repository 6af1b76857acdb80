// The console's form for commands.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { closeBrowser, faults, looksGood, open } from './browser.mjs';
import { Application, column, desktop, looksGoodTwice, press, says, shows, visit } from './console.mjs';

const shop = new Application('values');
const bills = () => Number(shop.run(['sql', '--csv', 'SELECT count(*) FROM bills']).split('\n')[1]);
const field = (name) => page.locator('.field', { hasText: new RegExp(`^${name} `) }).locator('input, select, textarea');
let page;

before(async () => {
  page = await open(await shop.start(2), desktop);
});

after(async () => {
  await closeBrowser();
  await shop.remove();
});

async function openForm(name) {
  await visit(page, `commands?name=${name}`);
  await page.reload();
}

/// The member runs the command, but `answer` decides what the page gets.
async function loseAnswer(answer = (route) => route.abort()) {
  await page.route(
    /\/commands\//,
    async (route) => {
      await route.fetch();
      await answer(route);
    },
    { times: 1 },
  );
  await press(page, 'Run command');
  await says(page, '#outcome', /^The outcome is unknown/);
}

test('the form has a field for each value, and sends it exactly', async () => {
  await openForm('bill');
  const typed = { total: '12.50', due: '2026-12-31', note: '"007"\n<b>', count: '9007199254740993' };
  for (const [name, value] of Object.entries(typed)) await field(name).fill(value);
  await field('state').selectOption({ label: 'shipped' });
  await page.getByLabel('tags is null').uncheck();
  await page.getByLabel('Edit as JSON').check();
  await page.getByLabel('Edit as JSON').uncheck();
  await press(page, 'Run command');
  await shows(page, '#result', [1]);
  const { value } = await (await page.member.fetch('/tables/bills/1?typed')).json();
  assert.deepEqual(value, {
    ...typed,
    state: 'shipped',
    tags: [],
    at: null,
    delay: null,
    ref: null,
    level: null,
    image: null,
  });
  assert.equal(new URL(page.url()).hash, '#commands?name=bill');
  await looksGoodTwice(page, 'command');
});

test('a second click, Enter, a reload, the history and a link run nothing', async () => {
  await openForm('bill');
  const count = bills();
  await press(page, 'Run command');
  await says(page, '#outcome', /^Done/);
  await page.getByRole('button', { name: 'Run command' }).click({ force: true });
  await press(page, 'Prepare another call');
  for (const name of ['total', 'note']) await field(name).press('Enter');
  await shows(page, '#result', [count + 1]);
  await press(page, 'Run command');
  await shows(page, '#result', [count + 2]);
  await page.reload();
  await visit(page, 'commands?name=bill&args=[{"note":"x"}]');
  assert.equal(await field('note').inputValue(), '');
  await page.goBack();
  await shows(page, '#outcome', ['']);
  assert.equal(bills(), count + 2);
});

test('a failure gives its cause, and an untyped command takes texts', async () => {
  await openForm('buy');
  await field('Argument 1').fill('seven');
  await press(page, 'Run command');
  await says(page, '#outcome', /^Failed. Nothing was changed.*argument 1/);
  await field('Argument 1').fill('7');
  await loseAnswer();
  await press(page, 'Retry');
  await says(page, '#outcome', /^Failed.*sold_out/);
  await looksGood(page, 'failed');
  await openForm('put');
  await field('Arguments').fill('[t, k, v]');
  await press(page, 'Run command');
  await says(page, '#outcome', /Text needs double quotes/);
  await field('Arguments').fill('["t", "k", "v"]');
  await press(page, 'Run command');
  await says(page, '#outcome', /^Done/);
  assert.equal(shop.run(['get', 't', 'k']), 'v');
});

test('after a lost answer, a retry gets the result of the one run, also after a reload', async () => {
  for (const answer of [undefined, (route) => route.fulfill({ status: 503, body: 'from a proxy' })]) {
    const count = bills();
    await openForm('bill');
    await field('note').fill('once');
    await loseAnswer(answer);
    await page.reload();
    await says(page, '#outcome', /^The outcome is unknown/);
    assert.equal(await field('note').inputValue(), 'once');
    assert.ok(await page.getByRole('button', { name: 'Run command' }).isDisabled());
    await page.route(/\/commands\//, (route) => route.fulfill({ status: 429 }), { times: 1 });
    await press(page, 'Retry');
    await says(page, '#outcome', /^The outcome is unknown.*429/);
    await press(page, 'Retry');
    await shows(page, '#result', [count + 1]);
    assert.equal(bills(), count + 1);
  }
});

test('there is no retry with another token, or with a request id that may have expired', async () => {
  const count = bills();
  await openForm('bill');
  await loseAnswer();
  await page.setExtraHTTPHeaders({
    Authorization: `Bearer ${shop.run(['token', 'create', 'ann', '--command', 'bill'])}`,
  });
  await press(page, 'Retry');
  await says(page, '#outcome', /^The outcome is unknown.*Another token/);
  await page.setExtraHTTPHeaders({});
  await press(page, 'Retry');
  await press(page, 'Prepare another call');
  await loseAnswer();
  await page.evaluate(
    (later) => {
      Date.now = () => later;
    },
    Date.now() + 13 * 3600e3,
  );
  await press(page, 'Retry');
  await says(page, '#outcome', /^The outcome is unknown.*too old/);
  await press(page, 'Give up');
  await says(page, '#outcome', /may have taken effect/);
  assert.equal(bills(), count + 2);
});

test('a page of another origin can neither run a command nor frame or steer the console', async (t) => {
  const { url } = page.member;
  const site = createServer((_, answer) =>
    answer.setHeader('Content-Type', 'text/html').end(
      `<iframe src="${url}#commands?name=bill"></iframe>
     <form method="post" enctype="text/plain" action="${url}commands/bill"><input name='{"note":"' value='"}'><button>Send</button></form>`,
    ),
  );
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close().closeAllConnections());
  const count = bills();
  const foreign = await page.context().newPage();
  await foreign.goto(`http://127.0.0.1:${site.address().port}/`);
  assert.equal(await foreign.frames()[1].locator('#tabs').count(), 0);
  await foreign.evaluate(
    (to) => fetch(`${to}commands/bill`, { method: 'POST', mode: 'no-cors', body: '{}' }).catch(() => {}),
    url,
  );
  await foreign.evaluate((to) => {
    window.opened = window.open(`${to}#commands?name=bill`);
  }, url);
  await foreign.waitForFunction(() => window.opened.closed, null, { polling: 100 });
  await foreign.getByRole('button').click();
  await says(foreign, 'body', /web pages on another host or port must not use this member/);
  assert.equal(bills(), count);
  for (const other of page.context().pages().slice(1)) await other.close();
});

test('without a majority, the outcome stays open until a retry, and rows come from the copy of the member', async () => {
  await openForm('define');
  await field('word').fill('knot');
  await shop.members[1].end();
  await press(page, 'Run command');
  await page.locator('#outcome[data-state=unknown]').waitFor();
  await looksGoodTwice(page, 'unknown');
  await page.goto(`${page.member.url}#tables?name=bills&key=1`);
  await press(page, 'Read this member’s copy, which needs no leader.');
  await says(page, '#rows', /^1 row .* may be out of date/);
  shop.members[1].start();
  shop.run(['status', '--wait']);
  await visit(page, 'commands?name=define');
  await press(page, 'Retry');
  await says(page, '#outcome', /^Done/);
  await visit(page, 'tables?name=words');
  await shows(page, column(1), ['knot']);
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
