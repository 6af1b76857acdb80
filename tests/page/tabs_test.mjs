// Eight tabs of one browser follow 50 live queries each and call commands, while their leader is killed and then frozen.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../../lib/typescript/src/index.js';
import { Auction, serveSite } from './auction.mjs';
import { closeBrowser, open } from './browser.mjs';
import { eventually } from './cluster.mjs';

const tabCount = 8;
const lotCount = 50;

/// Runs in a tab. It follows all lots, and raises its own ones in rounds. Each bid comes with a new lot, which a second run
/// of that command would add twice.
async function work({ addresses, token, tab, tabCount, lotCount }) {
  const { Client } = await import('./flotilla-db/index.js');
  const client = new Client(addresses, { token, timeoutMs: 200_000 });
  const state = window.state = { shown: [], wrong: [], titles: [], results: 0, round: 0 };
  for (let lot = 1; lot <= lotCount; ++lot) {
    const shown = state.shown[lot - 1] = { amount: 0, index: 0 };
    const observer = (amountIn) => ({
      onResult(value, { index, member }) {
        const amount = Number(amountIn(value) ?? 0);
        if (amount < shown.amount || index < shown.index) state.wrong.push({ lot, amount, index, after: { ...shown } });
        Object.assign(shown, { amount, index, member });
        ++state.results;
      },
      onError() { shown.member = null; },
    });
    if (lot % 10 > 0) client.live('history', [lot, ''], observer(({ bids }) => bids[0]?.amount));
    else client.liveSql('SELECT price FROM lots WHERE key = ?', [lot], observer(({ rows }) => rows[0][0]));
  }
  window.raiseTo = async (last) => {
    while (state.round < last) {
      const amount = ++state.round;
      for (let lot = tab + 1; lot <= lotCount; lot += tabCount) {
        const title = `${lot} at ${amount}`;
        await Promise.all([client.call('bid', { lot, amount }), client.call('open_lot', { title, price: 0 })]);
        state.titles.push(title);
      }
    }
  };
}

test('no result goes back in time, and no command runs twice', async (context) => {
  const auction = new Auction();
  const site = await serveSite();
  context.after(() => Promise.all([closeBrowser(), site.close(), auction.remove()]));
  await auction.start(3, ['--http-origins', site.origin]);
  const addresses = auction.members.map(({ address }) => address);
  const token = await auction.admit('tabs', ...'--command bid --command open_lot --query * --sql --read lots'.split(' '));
  for (let lot = 1; lot <= lotCount; ++lot) await auction.openLot('followed', 0);

  // Tabs of one context share the browser's limits on connections.
  const tabs = [await open({ url: `${site.origin}/` }, ['narrow', 'light'], { others: auction.members })];
  while (tabs.length < tabCount) tabs.push(await tabs[0].context().newPage());
  let repeats = 0;
  const requestIds = new Set();
  let onCall = () => {};
  for (const page of tabs) {
    page.on('websocket', (socket) => socket.on('framesent', ({ payload }) => {
      for (const request of [JSON.parse(payload)].flat()) {
        const call = request.request_id?.split('.', 3).join('.');  // its session and its number
        if (!call) continue;
        if (requestIds.has(call)) ++repeats;
        requestIds.add(call);
        onCall();
      }
    }));
  }
  for (const [tab, page] of tabs.entries()) {
    await page.goto(site.origin);
    await page.evaluate(work, { addresses, token, tab, tabCount, lotCount });
  }
  const inAll = (run, argument) => Promise.all(tabs.map((page) => page.evaluate(run, argument)));
  const allShow = (amount) => eventually(async () => {
    const states = await inAll(() => window.state);
    assert.deepEqual(states.flatMap(({ shown }) => shown).filter((one) => !one.member || one.amount !== amount), []);
    return states;
  }, 120);

  let states = await allShow(0);
  for (const signal of ['SIGKILL', 'SIGSTOP']) {
    const leader = auction.members.find(({ address }) => address === states[0].shown[0].member);
    await auction.lead(leader);
    const amount = states[0].round + 3;
    let calls = 0;
    const struck = new Promise((resolve) => { onCall = () => ++calls === 20 && resolve(leader.process.kill(signal)); });
    await Promise.all([struck, inAll((last) => window.raiseTo(last), amount)]);
    states = await allShow(amount);
    await (signal === 'SIGSTOP' ? leader.process.kill('SIGCONT') : leader.ended.then(() => leader.start()));
  }
  // The thawed member still has the requests that the tabs gave up on.
  await auction.run('status', '--wait');
  await inAll(() => window.raiseTo(7));
  states = await allShow(7);

  assert.deepEqual(states.flatMap(({ wrong }) => wrong), []);
  const { rows } = await new Client(addresses, { token }).sql('SELECT title FROM lots WHERE key > ?', [lotCount]);
  assert.deepEqual(rows.flat().sort(), states.flatMap(({ titles }) => titles).sort());
  assert.ok(repeats > 0);
  context.diagnostic(`${states.reduce((sum, { results }) => sum + results, 0)} results, ${2 * rows.length} commands, ${repeats} repeats`);
});
