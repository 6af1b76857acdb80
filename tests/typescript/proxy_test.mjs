// nginx before three members, with the configuration of docs/operate.md. Only its ports are changed.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { WebSocket } from 'ws';
import { Auction } from '../page/auction.mjs';
import { connect, listen, patiently, Seen, transports } from './support.mjs';

const manual = readFileSync(new URL('../../docs/operate.md', import.meta.url), 'utf8');
const [, host] = manual.match(/--http-token \S+ --http-hosts (\S+)/);
const auction = new Auction();
const proxies = [];
let proxy;

async function statusOf({ address }, path, headers = {}) {
  const [answer] = await once(request(`http://${address}${path}`, { headers }).end(), 'response');
  answer.destroy();
  return answer.statusCode;
}

async function startNginx(change = (site) => site) {
  const holder = createServer();
  const address = await listen(holder);
  await once(holder.close(), 'close');
  const site = change(manual.match(/```nginx\n(.*?)```/s)[1]).replace(/listen \d+/, `listen ${address}`)
    .replace(/127\.0\.0\.1:748(\d);/g, (_, number) => `${auction.members[number - 1].address};`);
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path temporary;`).join(' ');
  const file = join(auction.directory, 'nginx.conf');
  writeFileSync(file, `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${folders} ${site} }`);
  const env = { PATH: `${process.env.PATH}:/usr/sbin` };
  proxies.push(spawn('nginx', ['-p', auction.directory, '-c', file, '-e', 'stderr'], { env, stdio: 'inherit' }));
  await patiently(() => statusOf({ address }, '/healthz'));
  return { address };
}

before(async () => {
  await auction.start(3, ['--http-hosts', host]);
  proxy = await startNginx();
});

after(async () => {
  for (const one of proxies) one.kill('SIGKILL');
  await auction.remove();
});

test('the proxy grants nothing, and the checks of the name and the origin hold', async () => {
  assert.equal(await statusOf(proxy, '/tables', { Host: host }), 401);
  const open = (Host, Origin) => new WebSocket(`ws://${proxy.address}/live`, { headers: { Host, Origin } });
  await assert.rejects(once(open(host, 'http://other.example'), 'open'), /403/);
  await assert.rejects(once(open('other.example', 'http://other.example'), 'open'), /421/);
  const own = open(`${host}:8080`, `http://${host}:8080`);
  await once(own, 'open');
  own.send('{"token": ""}');
  assert.match(String(await once(own, 'message')), /"status":401/);
});

test('the client says what a proxy lacks, and sends its calls and queries over HTTP', async (context) => {
  [[, globalThis.WebSocket]] = transports;
  const seen = new Seen();
  const client = connect(context, [await startNginx((site) => site.replace(/proxy_set_header Upgrade.*/, ''))], auction.tokens.bob);
  client.live('board', [], seen);
  await seen.fails({ message: /pass on the headers `Upgrade`/ });
  const lot = Number(await auction.openLot('plain', 0));
  await Promise.all([1, 2, 3].map((amount) => client.call('bid', { lot, amount })));
  assert.equal((await client.query('history', [lot, ''])).bids.length, 3);
});

for (const [name, socket] of transports) {
  test(`${name}: results pass the proxy, while each member is killed in turn`, async (context) => {
    globalThis.WebSocket = socket;
    const lot = Number(await auction.openLot(name, 0));
    const client = connect(context, [proxy], auction.tokens.bob);
    const seen = new Seen();
    client.live('history', [lot, ''], seen);
    await seen.showsBid(undefined);
    for (const [position, member] of auction.members.entries()) {
      await member.end();
      await client.call('bid', { lot, amount: position + 1 });
      await seen.showsBid(BigInt(position + 1));
      member.start();
      await auction.run('status', '--wait');
    }
  });
}

for (const [name, socket] of transports) {
  test(`${name}: calls and queries get past a frozen member`, async (context) => {
    globalThis.WebSocket = socket;
    await auction.run('status', '--wait');
    const fresh = await startNginx();  // it takes all three members in turn
    const lot = Number(await auction.openLot('frozen', 0));
    const follow = (client) => Array.from({ length: 3 }, () => {
      const seen = new Seen();
      client.live('history', [lot, ''], seen);
      return seen;
    });
    const clients = auction.members.map(() => connect(context, [fresh], auction.tokens.bob));
    const all = clients.flatMap(follow);
    await Promise.all(all.map((seen) => seen.showsBid(undefined)));
    const leader = await auction.leader();
    leader.process.kill('SIGSTOP');
    context.after(() => leader.process.kill('SIGCONT'));
    all.push(...follow(connect(context, [fresh], auction.tokens.bob)));
    await clients[0].call('bid', { lot, amount: 1 });
    await Promise.all(all.map((seen) => seen.showsBid(1n)));
  });
}
