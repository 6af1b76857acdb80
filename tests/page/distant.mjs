// A page on an origin of its own, with a round trip of 150 ms to three members of the auction.
import { Auction, serveSite } from './auction.mjs';
import { closeBrowser, open } from './browser.mjs';
import { Link } from './link.mjs';

/// The page has `client`, and `addresses` and `token` for others.
export async function openDistantPage() {
  const auction = new Auction();
  const site = await serveSite();
  await auction.start(3, ['--http-origins', site.origin]);
  const token = await auction.admit('page', ...'--command open_lot --command bid --sql --read lots'.split(' '));
  const links = await Promise.all(auction.members.map((member) => Link.to(member, { delayMs: 75 })));
  const page = await open({ url: `${site.origin}/` }, ['desktop', 'light'], { others: links });
  await page.evaluate(async (given) => {
    const { Client } = await import('./flotilla-db/index.js');
    Object.assign(window, given, { Client, client: new Client(given.addresses, { token: given.token }) });
  }, { addresses: links.map(({ address }) => address), token });
  const close = () => Promise.all([closeBrowser(), site.close(), auction.remove(), ...links.map((link) => link.close())]);
  return { auction, links, page, close };
}
