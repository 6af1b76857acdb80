// The status page of a real cluster in a real browser, while members fail, join and run out of space.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { closeBrowser, faults, looksGood, open, text } from './browser.mjs';
import { Cluster, eventually } from './cluster.mjs';
import { choose, column, headings, press, row, says, shows, visit } from './console.mjs';

const looks = [['desktop', 'light'], ['narrow', 'dark'], ['desktop', 'dark'], ['phone', 'light']];

const cluster = new Cluster();

// Both say how long a member has been silent, but not at the same moment. The page's commands also name its member.
const timeless = (words) => words.replace(/\d+ s ago/g, 'N s ago').replaceAll('`', '').replace(/ -c [\d.:]+/g, '').replace(/\s+/g, ' ').trim();

/// The page must say the same as `flotilla status`.
function verdict({ condition, voters, working, may_fail, problems }) {
  const lead = { healthy: 'Healthy.', degraded: 'Degraded.', unavailable: 'Unavailable.' }[condition];
  const voices = `${working} of ${voters} voters work; ${may_fail || 'none'} may fail.`;
  const [first, ...others] = problems;
  if (!first) return [`${lead} ${voices}`, 'Nothing to do.'];
  return [`${lead} ${first.what}`, first.next, voices, ...others.map(({ what, next }) => `${what} ${next}`)];
}

async function agrees(page, condition) {
  await eventually(async () => {
    const status = await cluster.status();
    assert.equal(status.condition, condition, status.summary);
    const shown = await page.locator(':is(h1, .next, .command code, .more li)').allInnerTexts();
    assert.equal(timeless(shown.join(' ')), timeless(verdict(status).join(' ')));
  });
}

let leader, followers, pages;

async function check(condition, state = condition) {
  await Promise.all(pages.map((page) => agrees(page, condition)));
  const [light, dark, ...rest] = pages;  // in turn, because each look takes a second
  for (const page of [light, dark]) await looksGood(page, state);
  pages = [...rest, light, dark];
}

before(async () => {
  await cluster.start(3);
  leader = await eventually(async () => {
    assert.equal((await cluster.status()).condition, 'healthy');
    return cluster.leader();
  });
  followers = cluster.members.filter((member) => member !== leader);
  pages = await Promise.all(looks.map((look, i) => open(followers[i % 2], look)));
});

after(async () => {
  await closeBrowser();
  await cluster.remove();
});

test('a healthy cluster looks healthy on every screen', async () => {
  await check('healthy');
  await check('healthy');
});

test('markup in tables, keys and values stays text', async () => {
  const [table, key, value] = ['<b>t</b>', '<img src=x onerror=alert(1)>', '</code><script>alert(2)</script>'];
  const path = `/tables/${encodeURIComponent(table)}/${encodeURIComponent(key)}`;
  assert.equal((await leader.fetch(path, { method: 'PUT', body: value })).status, 204);
  const page = await open(leader, looks[0]);
  await press(page, 'Tables');
  await shows(page, '#list bdi', [table]);
  await shows(page, row(1), [key, value]);
  await looksGood(page, 'markup');
  await page.close();
});

test('a value in JSON keeps its large numbers and the order of its fields', async () => {
  const body = '{"b":18446744073709551615,"1":[1.50,"\\"]",{}]}';
  assert.equal((await leader.fetch('/tables/documents/one', { method: 'PUT', body })).status, 204);
  const page = await open(leader, looks[0]);
  await visit(page, 'tables?name=documents');
  await shows(page, headings, ['key', 'b', '1']);
  await shows(page, row(1), ['one', '18446744073709551615', '[1.50,"\\"]",{}]']);
  await choose(page, '#form', 'text');
  await shows(page, row(1), ['one', body]);
  await page.close();
});

test('the page shows pending steps, and then the rows of a recorded table with their fields', async (t) => {
  const shop = new Cluster(process.env.DECLARED_TABLES);
  t.after(() => shop.remove());
  await shop.start(1, ['--auto-migrate=false']);
  const [member] = shop.members;
  await eventually(async () => assert.equal((await member.fetch('/tables')).status, 200));
  for (const floor of [1, 2]) {
    const body = `[[${floor}, "<b>hall</b>"], [0.5, 2, 18446744073709551615, {}, {}, [0, 3], ["top", []]]]`;
    assert.equal((await member.fetch('/commands/store', { method: 'POST', body })).status, 200);
  }
  const page = await open(member, looks[0]);
  await eventually(async () => assert.match(await text(page, '#verdict'), /3 steps are pending.*flotilla migrate/));
  await looksGood(page, 'pending');
  execFileSync(process.env.FLOTILLA_PROGRAM, ['migrate', '-c', member.address]);
  await visit(page, 'tables?name=things&key=2');
  await shows(page, row(1), [2, '<b>hall</b>', 0.5, 2, '18446744073709551615', '{}', '{}', '[0,3]', '{"name":"top","parts":[]}', '«null»']);
  await looksGood(page, 'typed');
  await choose(page, '#form', 'hex');
  await says(page, `${column(2)} >> nth=0`, /bytes 97 ca 3f 00 00 00 02 cf ff/);
  await visit(page, 'tables?name=things&key=[2,');
  await says(page, '#rows', /is no key of things/);
  await visit(page, 'queries?name=thing_at');
  await page.getByLabel('floor').fill('2');
  await page.getByLabel('room').fill('<b>hall</b>');
  await page.keyboard.press('Enter');
  await says(page, '#result', /serial 18446744073709551615 /);
  await looksGood(page, 'structure');
  await page.close();
});

test('the page names a member that joins', async () => {
  const member = await cluster.join();
  member.small = true;
  member.start();
  for (const page of pages) {
    await eventually(async () => {
      assert.match(await text(page, '#members'), new RegExp(member.address));
      assert.match(await text(page, '#events'), new RegExp(`${member.address} has joined`));
    });
  }
  await check('healthy', 'joined');
});

test('the page says the same as the status while a disk is full, and after there is space', async () => {
  const ballast = cluster.members.at(-1).fillDisk();
  await check('degraded', 'full');
  rmSync(ballast);
  await check('healthy', 'space');
});

test('the page says the same as the status while the leader is dead, and after it is back', async () => {
  await leader.end();
  await check('degraded');
  leader.start();
  await check('healthy', 'back');
});

test('a page whose member stands still says so, and recovers by itself', async () => {
  const [page] = pages;
  const { member } = page;
  const state = () => page.locator('#verdict').getAttribute('data-state');
  const moment = (wanted, seconds) => eventually(async () => assert.equal(await state(), wanted), seconds);
  member.process.kill('SIGSTOP');
  await moment('stale', 10);
  assert.match(await text(page, 'h1'), /^No data since/);
  await looksGood(page, 'stale');
  member.process.kill('SIGCONT');
  await moment('healthy', 20);
  const oldestSample = () => page.evaluate(() => document.querySelector('#strip .series').getBBox().x);  // it moves left
  const before = await oldestSample();
  await member.end();  // now the connection breaks
  await moment('stale', 10);
  member.start();
  await moment('healthy', 20);
  assert.ok(await oldestSample() <= before, 'the charts have lost what was before the restart');
});

test('without a majority, the page says what is needed', async () => {
  await cluster.end([leader, cluster.members.at(-1)]);
  await check('unavailable');
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
