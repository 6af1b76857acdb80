// The page of examples/auction, served from an origin of its own, while the members of its cluster are killed.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Auction, large, markup, serveSite } from './auction.mjs';
import { closeBrowser, faults, looksGood, open, text } from './browser.mjs';
import { eventually } from './cluster.mjs';

const auction = new Auction();
let site, alice, bob;

const says = (page, selector, wanted) => eventually(async () => assert.match(await text(page, selector), wanted));

async function enter(page, token) {
  await page.getByLabel('Members').fill(auction.members.map(({ address }) => address).join(', '));
  await page.getByLabel('Your token').fill(token);
  await page.getByRole('button', { name: 'Enter' }).click();
}

async function bid(page, lot, amount) {
  await page.locator(`#lot-${lot} input`).fill(`${amount}`);
  await page.locator(`#lot-${lot} button`).click();
}

before(async () => {
  site = await serveSite();
  const { origin } = site;
  await auction.start(3, ['--http-origins', origin]);
  await auction.openLot('Ship\'s bell', 100);
  await auction.openLot(markup, large);
  const looks = [['desktop', 'light'], ['narrow', 'dark']];
  [alice, bob] = await Promise.all(looks.map((look) => open({ url: `${origin}/` }, look, { others: auction.members })));
});

after(async () => {
  await closeBrowser();
  site.close();
  await auction.remove();
});

test('a wrong token is refused, and a right one shows the lots exactly', async () => {
  await enter(alice, 'wrong');
  await says(alice, '#state', /token is wrong/);
  await looksGood(alice, 'auction-refused');
  await enter(alice, auction.tokens.alice);
  await enter(bob, auction.tokens.bob);
  await says(alice, '#lot-1', /Ship's bell 100 €, no bid yet/);
  assert.equal(await alice.locator('#lot-2 h2').innerText(), markup);
  await says(alice, '#lot-2 .price', new RegExp(`^${large} €`));
});

test('each bidder sees the bids of the other, and keeps what is typed', async () => {
  await bob.locator('#lot-1 input').fill('110');
  await bid(alice, 1, 120);
  await says(alice, '#lot-1 output', /^Your bid of 120 € is in/);
  await says(bob, '#lot-1 .price', /^120 €, bid by alice$/);
  await bob.locator('#lot-1 button').click();
  await says(bob, '#lot-1 output', /^Bid more than 120 €\.$/);
  await bid(bob, 2, large + 2n);
  await says(alice, '#lot-2 .price', new RegExp(`^${large + 2n} €, bid by bob$`));
  for (const page of [alice, bob]) await looksGood(page, 'auction');
});

test('a bid whose reply is lost is repeated, and counts once', async () => {
  await alice.evaluate(() => {
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
      if (!window.isLost && text.includes('"command"')) {
        this.onmessage = ({ data }) => data.includes('"result"') && (window.isLost = true) && this.close();
      }
      send.call(this, text);
    };
  });
  await bid(alice, 1, 130);
  await says(alice, '#lot-1 output', /^Your bid of 130 € is in/);  // a second bid would be too low
  assert.ok(await alice.evaluate(() => window.isLost));
});

test('the page goes on with another member when its own is killed', async () => {
  for (const amount of [140, 150]) {
    const [, address] = await eventually(async () => [...(await text(alice, '#state')).match(/^Live from (.*)\.$/)]);
    const member = auction.members.find((one) => one.address === address);
    await member.end();
    await bid(alice, 1, amount);
    await says(alice, '#lot-1 output', new RegExp(`^Your bid of ${amount} € is in`));
    for (const page of [alice, bob]) await says(page, '#lot-1 .price', new RegExp(`^${amount} €, bid by alice$`));
    member.start();
    await auction.run('status', '--wait');
  }
});

test('a closed lot leaves the page, and a revoked token ends it', async () => {
  await auction.call('seller', 'close_lot', '[1]');
  await alice.locator('#lot-1').waitFor({ state: 'detached' });
  await auction.run('token', 'revoke', 'bob');
  await bob.getByLabel('Your token').waitFor();
  await says(bob, '#state', /revoked/);
  assert.equal(await bob.locator('#lots li').count(), 0);
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
