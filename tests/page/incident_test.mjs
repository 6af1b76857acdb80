// What an operator sees who opens the console only after an incident. The members serve a table file.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { closeBrowser, faults, open, text } from './browser.mjs';
import { eventually } from './cluster.mjs';
import { Warehouse, desktop, looksGoodTwice, press, says, visit } from './console.mjs';

const cluster = new Warehouse();
let leader, followers;

async function settle() {
  cluster.run(['status', '--wait']);
  leader = await cluster.leader();
  followers = cluster.members.filter((member) => member !== leader);
}

async function opened(t, member) {
  const page = await open(member, desktop);
  t.after(() => page.close());
  return page;
}

function freeze(t, member) {
  member.process.kill('SIGSTOP');
  const resume = () => member.process.kill('SIGCONT');
  t.after(resume);
  return resume;
}

const put = (value) => leader.fetch('/tables/notes/one', { method: 'PUT', body: `${value}` });
const events = (page) => page.locator('#events li span').allInnerTexts();

before(async () => {
  await cluster.start(3);
  await settle();
});

after(async () => {
  await closeBrowser();
  await cluster.remove();
});

test('the chart shows a disk that is slow now, after many quick syncs', async (t) => {
  for (let i = 0; i < 1500; ++i) await put(i);
  const [slow] = followers;
  const delay = ['-f', '-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=300ms', '-o', '/dev/null'];
  const tracer = spawn('strace', [...delay, '-p', slow.process.pid]);
  const ended = once(tracer, 'exit');
  await once(tracer.stderr, 'data'); // it has attached
  for (let i = 0; i < 3; ++i) await put(i).then(() => sleep(400));
  tracer.kill();
  await ended;
  const page = await opened(t, leader);
  const chart = page.locator('#members tr', { hasText: slow.address }).locator('[data-label^="Disk sync, last"] svg');
  await eventually(async () => {
    const slowest = (await chart.textContent()).match(/At most ([\d.]+) (m?s)/);
    assert.ok(slowest?.[2] === 's' || slowest?.[1] >= 300, `the chart says ${slowest?.[0]}`);
  });
  await says(page, '#verdict .place', /Live, \d\d:\d\d:\d\d UTC/);

  const [, unit] = cluster.run(['status']).match(new RegExp(`${leader.address} .*? \\d+ ([KMG]iB)`));
  await says(page, `#members tr:has-text("${leader.address}") [data-label="Free disk"]`, new RegExp(`^\\d+ ${unit}$`));
});

test('a member that was only paused answers again, and has not restarted', async (t) => {
  const [paused, unwatched] = followers;
  const resume = freeze(t, paused);
  const page = await opened(t, unwatched);
  await says(page, '#verdict', /Degraded/);
  await sleep(2500); // a shorter silence is no event
  resume();
  await says(page, '#events', new RegExp(`${paused.address} answers again`));
  assert.doesNotMatch(await text(page, '#events'), /restarted/);
});

test('while another member is frozen, the page never blames its own', async (t) => {
  await settle();
  const page = await opened(t, leader);
  await says(page, '#verdict', /Healthy/);
  await page.evaluate(() => {
    const verdict = document.getElementById('verdict');
    window.states = [];
    new MutationObserver(() => window.states.push(verdict.dataset.state)).observe(verdict, { attributes: true });
  });
  freeze(t, followers[0]);
  await says(page, '#verdict', /Degraded/);
  await sleep(5000);
  assert.deepEqual(await page.evaluate(() => window.states), ['degraded']);
  freeze(t, leader);
  await says(page, '#verdict', /No data since .* UTC/);
  assert.deepEqual(await page.locator('#verdict a').allInnerTexts(), [followers[1].address]);
});

test('the events have an outage and an election that no page has watched', async (t) => {
  await settle();
  const old = leader;
  await old.end();
  await eventually(async () => assert.ok(await cluster.leader()));
  const { address: elected } = await cluster.leader();
  await sleep(2500);
  old.start();
  await settle();
  const page = await opened(t, old);
  await eventually(async () => {
    const newest = (await events(page)).slice(0, 4);
    const wanted = [`does not answer ${elected}`, 'has restarted (start 2)', 'answers again'].map((what) => `${old.address} ${what}.`);
    assert.deepEqual(newest.sort(), [...wanted, `${elected} leads now.`].sort());
  });
  await looksGoodTwice(page, 'events');
});

test('a failure has the time of its entry, also on a member that catches up later', async (t) => {
  const [late] = followers;
  const resume = freeze(t, late);
  assert.equal((await leader.fetch('/commands/batch', { method: 'POST', body: '["no step"]' })).status, 400);
  await sleep(2000);
  resume();
  await settle();
  const times = [];
  for (const member of [leader, late]) {
    const page = await opened(t, member);
    await eventually(async () => {
      await visit(page, 'calls');
      await page.reload();
      times.push((await page.locator('.rows tr', { hasText: 'invalid_argument' }).innerText()).match(/\d\d:\d\d:\d\d/)[0]);
    });
  }
  assert.equal(times[1], times[0]);
});

test('a leader that loses its majority names the members that have frozen', async (t) => {
  const resumes = followers.map((member) => freeze(t, member));
  const page = await opened(t, leader);
  await says(page, '#events li >> nth=0', new RegExp(`${leader.address} knows no leader`));
  const wanted = followers.map(({ address }) => `${address} does not answer ${leader.address}.`);
  assert.deepEqual((await events(page)).slice(1, 3).sort(), wanted.sort());
  for (const resume of resumes) resume();
  await settle();
});

test('without a majority, the timers are refused, or marked as out of date', async (t) => {
  const [alone] = followers;
  await cluster.end([leader, followers[1]]);
  const page = await opened(t, alone);
  await says(page, '#verdict', /Unavailable/);
  await says(page, '#events', new RegExp(`${alone.address} knows no leader`));
  for (const { address } of [leader, followers[1]])
    await says(page, '#events', new RegExp(`${address} does not answer ${alone.address}`));
  await page.goto(`${alone.url}#timers`);
  await says(page, '#view', /Read this member’s copy/);
  assert.doesNotMatch(await text(page, '#view'), /None/);
  await press(page, 'Read this member’s copy, which needs no leader.');
  await says(page, '#view', /which may be out of date.* Failed timers None/);
  await says(page, '#behind', /not ready/);
  await looksGoodTwice(page, 'behind');
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
