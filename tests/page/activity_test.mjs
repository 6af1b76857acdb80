// The console's views of calls and timers.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { markup } from './auction.mjs';
import { closeBrowser, faults, open } from './browser.mjs';
import { eventually } from './cluster.mjs';
import { Application, desktop, looksGoodTwice, press, says, visit } from './console.mjs';

const application = new Application('timers');
let page;

before(async () => {
  page = await open(await application.start(), desktop);
});

after(async () => {
  await closeBrowser();
  await application.remove();
});

const call = (name, ...values) => page.member.fetch(`/commands/${name}`, { method: 'POST', body: JSON.stringify(values) });

test('waiting and failed timers appear with their arguments as text', async () => {
  await visit(page, 'timers');
  await says(page, '#view', /Failed None\. Waiting None\./);
  await call('plan_move', 0, [7, markup]);
  await call('plan_move', 3600, [8, 'Oslo']);
  await call('plan', 1, 7200, 'relocate', 'x'.repeat(100_000));
  await eventually(() => assert.match(application.run(['timers', 'failed']), /relocate/));
  await press(page, 'Refresh');
  await says(page, '#view', /Failed .*relocate \[\{"user":7,"city":"<img src=x.*users.* Waiting .*Oslo.*too large to show/);
  assert.equal(await page.locator('#view img').count(), 0);
  await looksGoodTwice(page, 'timers');
});

test('calls appear with their failures, and without their arguments', async () => {
  await press(page, 'Calls');
  await says(page, '#view', /command plan_move 2 0 /);
  await says(page, '#view', /route POST \/commands\/\{name\} 3 0 /);
  await says(page, '#view', /Recent failures .* command relocate \S*missing \d+/);
  assert.doesNotMatch(await page.locator('#view').innerText(), /Oslo|img/);
  await looksGoodTwice(page, 'calls');
  assert.deepEqual(faults, []);
});
