// The console on a table file: its schema, its keys, and the work of a user that must not get lost.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { closeBrowser, faults, open } from './browser.mjs';
import { Warehouse, column, desktop, looksGoodTwice, press, row, says, shows, visit } from './console.mjs';

const warehouse = new Warehouse();
const statement = () => page.locator('#statement');
const uuid = '123e4567-e89b-12d3-a456-426614174000';
let page;

before(async () => {
  page = await open(await warehouse.start(1), desktop);
  warehouse.load('suppliers', [[uuid, { name: 'Acme', logo: { base64: '' }, codes: [1], city: null, street: null }]]);
  const delivery = (i) => [{ region: `r${String(i).padStart(3, '0')}`, day: '2026-01-01' }, { supplier: uuid, price: '1.50' }];
  warehouse.load('deliveries', Array.from({ length: 500 }, (_, i) => delivery(i)));
});

after(async () => {
  await closeBrowser();
  await warehouse.remove();
});

async function fillCall(name, json) {
  await visit(page, `commands?name=${name}`);
  await page.reload();
  await page.getByLabel('Arguments').fill(json);
}

async function select(key) {
  await page.locator('#key').fill(key);
  await press(page, 'Select');
}

test('the schema has the names of the types, and the fields of each index and rule', async () => {
  await visit(page, 'schema');
  for (const line of [
    /logo blob codes list\(u8\)/,
    /by_name name text, ignoring case unique/,
    /by_place city, street tuple\(text\?, text\?\) sparse/,
    /by_supplier Refers to suppliers by supplier/,
    /turnover The count and 1 sum of each group, by region, adding up price/,
  ])
    await says(page, '#view', line);
  await looksGoodTwice(page, 'declared');
});

test('a key that cannot be parsed is an error, and a row has its key to copy', async () => {
  await visit(page, 'tables?name=deliveries');
  await select('["r007", 2026-01-01]');
  await says(page, '#rows', /is no key of deliveries/);
  await says(page, '#view', /Write a key as region or \["region", "day"\]/);
  await select('r007');
  await press(page, 'Open this row');
  const key = await page.locator('dialog .suggested').innerText();
  await press(page, 'Close');
  await select(key);
  await shows(page, row(1), ['r007', '2026-01-01', uuid, '1.50']);
  await visit(page, 'tables?name=suppliers');
  await select(` ${uuid} `);
  await shows(page, column(2), ['Acme']);
});

test('a draft of SQL survives a look at a table, a reload and a link', async () => {
  await visit(page, 'sql');
  const draft = 'SELECT name FROM suppliers WHERE';
  await statement().fill(draft);
  await press(page, 'suppliers');
  await shows(page, column(2), ['Acme']);
  assert.equal(await statement().inputValue(), draft);
  await says(page, '#outcome', /^The result for SELECT \* FROM "suppliers"/);
  await page.reload();
  await visit(page, 'sql?statement=SELECT+1');
  assert.equal(await statement().inputValue(), draft);
  await press(page, 'Replace the draft with it');
  assert.equal(await statement().inputValue(), 'SELECT 1');
});

test('a live result keeps its length and the place of its reader', async () => {
  await visit(page, 'sql');
  await statement().fill('SELECT region, price FROM deliveries');
  await page.getByLabel('Follow live').check();
  await press(page, 'Show more');
  const grid = page.locator('#result .rows');
  await grid.evaluate((element) => element.scrollTo(0, 9000));
  warehouse.load('deliveries', [[{ region: 'z', day: '2026-01-01' }, { supplier: uuid, price: '2.50' }]]);
  await says(page, '#result > p', /^501 rows/);
  assert.deepEqual([await page.locator(column(1)).count(), await grid.evaluate(({ scrollTop }) => scrollTop)], [400, 9000]);
  await shows(page, row(1), ['r000', '1.50']);
});

test('a double click runs a command once, wherever its second half lands, and the outcome stays', async () => {
  await fillCall('put', '["notes", "one", "first"]');
  let calls = 0;
  page.on('request', (request) => (calls += request.url().endsWith('/commands/put')));
  await press(page, 'Run command');
  await says(page, '#outcome', /^Done/);
  for (const name of ['Prepare another call', 'Run command']) {
    const { x, y } = await page.getByRole('button', { name }).boundingBox();
    await page.mouse.move(x + 5, y + 5);
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await says(page, '#outcome', /^Done.*Prepare another call/);
  }
  await page.getByLabel('Arguments').fill('["notes", "one", "second"]');
  await says(page, '#outcome', /^Done.*Arguments \["notes","one","first"\]/);
  assert.equal(calls, 1);
});

test('a command whose condition does not hold says that nothing has changed', async () => {
  await fillCall('put_if_absent', '["notes", "one", "other"]');
  await press(page, 'Run command');
  await says(page, '#outcome', /^Done, without a change/);
});

test('a retry that gets the error of the command itself ends the doubt', async () => {
  await fillCall('batch', '["no step"]');
  await page.route(/\/commands\//, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(page, 'Run command');
  await says(page, '#outcome', /^The outcome is unknown/);
  await page.route(/\/commands\//, (route) => route.fulfill({ status: 400, body: 'from a proxy' }), { times: 1 });
  await press(page, 'Retry');
  await says(page, '#outcome', /^The outcome is unknown.*400/);
  await press(page, 'Retry');
  await says(page, '#outcome', /^Failed. Nothing was changed/);
});

test('the schema shows a pending migration, with a command that runs it', async () => {
  await warehouse.end();
  warehouse.tables.suppliers.parts.by_city = { index: ['city'] };
  warehouse.writeTables();
  warehouse.members[0].words.push('--auto-migrate=false');
  warehouse.members[0].start();
  warehouse.run(['status', '--wait']);
  await visit(page, 'schema');
  await says(page, '#migration', /not done.*build the index suppliers.by_city pending/);
  await looksGoodTwice(page, 'migration');
  await warehouse.runAsWritten(page.locator('#migration .suggested'));
  await page.reload();
  await says(page, '#view', /by_city city text/);
  assert.equal(await page.locator('#migration').count(), 0);
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
