// The console's views of calls, timers, jobs and leases.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { markup } from './auction.mjs';
import { closeBrowser, faults, open } from './browser.mjs';
import { eventually } from './cluster.mjs';
import { Application, desktop, looksGoodTwice, press, says, visit } from './console.mjs';

const application = new Application('timers');
let page;

before(async () => {
  page = await open(await application.start(3), desktop);
});

after(async () => {
  await closeBrowser();
  await application.remove();
});

const call = (name, ...values) => page.member.fetch(`/commands/${name}`, { method: 'POST', body: JSON.stringify(values) });

test('waiting and failed timers appear with their arguments as text', async () => {
  await visit(page, 'timers');
  await says(page, '#view', /Failed timers None\. Waiting timers None\./);
  await call('plan_move', 0, [7, markup]);
  await call('plan_move', 3600, [8, 'Oslo']);
  await call('plan', 1, 7200, 'relocate', 'x'.repeat(100_000));
  await eventually(() => assert.match(application.run(['timers', 'failed']), /relocate/));
  await press(page, 'Refresh');
  await says(page, '#view', /Failed .*relocate .*users.*\[\{"user":7,"city":"<img src=x.* Waiting .*Oslo.*too large to show/);
  assert.equal(await page.locator('#view img').count(), 0);
  await looksGoodTwice(page, 'timers');
});

test('calls appear with their failures, and without their arguments', async () => {
  await press(page, 'Calls');
  await says(page, '#view', /plan_move 2 0 .* command/);
  await says(page, '#view', /POST \/commands\/\{name\} 3 0 .* route/);
  await says(page, '#view', /Recent failures .* relocate \S*missing [\d :-]+ UTC \d+ command/);
  assert.doesNotMatch(await page.locator('#view').innerText(), /Oslo|img|status\/files|__/);
  await looksGoodTwice(page, 'calls');
});

async function runSuggested(list, action) {
  await page.locator(`#${list} .opener button`).first().click();
  await looksGoodTwice(page, 'suggested');
  await application.runAsWritten(page.locator('dialog .suggested', { hasText: action }));
  await press(page, 'Close');
  await press(page, 'Refresh');
}

test('a long list has a total and pages, and the commands of a row run as they are written', async () => {
  await call('plan', 148, 9000, 'noop', 'x');
  await call('grant_many', 101);
  await press(page, 'Timers');
  await says(page, '#waiting', /100 of 251 timers/);
  await says(page, '#leases', /full access 60 min .* 100 of 101 leases/);
  await page.locator('#leases-next').click();
  await says(page, '#leases', / 1 of 101 leases/);
  for (const shown of [/ 100 of/, / 51 of/]) {
    const first = await page.locator('#waiting code').last().innerText();
    await page.locator('#waiting-next').click();
    await eventually(async () => assert.notEqual(await page.locator('#waiting code').last().innerText(), first));
    await says(page, '#waiting', shown);
  }
  await page.locator('#waiting-first').click();
  await says(page, '#waiting', /Oslo/);
  await runSuggested('waiting', 'cancel');
  await says(page, '#waiting', /100 of 250 timers/);
  await runSuggested('failed', 'drop');
  await says(page, '#failed', /None/);
});

test('jobs, features and suspended commands are shown', async () => {
  await call('sweep', 0);
  await eventually(() => assert.match(application.run(['timers', 'failed']), /sweep/));
  await press(page, 'Refresh');
  await says(page, '#jobs', /sweep 7 failed: the broom is broken/);
  await looksGoodTwice(page, 'jobs');
  await runSuggested('jobs', 'drop');
  await says(page, '#jobs', /None/);
  await visit(page, 'schema');
  await says(page, '#features', /tidy On/);
  application.run(['suspend', 'plan']);
  await visit(page, 'commands?name=plan');
  await eventually(async () => {
    await page.reload();
    assert.match(await page.locator('.suspensions').textContent(), /plan is suspended/);
  });
  await looksGoodTwice(page, 'suspended');
  await application.runAsWritten(page.locator('.suspensions .suggested'));
  assert.equal((await call('plan', 0, 0, 'noop', '')).status, 200);
});

test('a command whose writes differ between the members is named, also after it has failed', async () => {
  assert.equal((await call('stamp')).status, 422);
  await visit(page, 'cluster');
  await says(page, '#verdict', /stamp/);
  await looksGoodTwice(page, 'dispute');
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
