// ioredis and node-redis write again after the leader is frozen, which a line on standard input announces.
// usage: node sentinel_failover.mjs plain|timeouts PORT...
import { once } from 'node:events';
import Redis from 'ioredis-newest';
import { createSentinel } from 'redis-newest';

setTimeout(() => process.exit(1), 90_000);
const timeouts = process.argv[2] === 'timeouts';
const members = process.argv.slice(3).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const clients = {
  ioredis: new Redis({ name: 'shop', sentinels: members, failoverDetector: true, ...(timeouts && { sentinelCommandTimeout: 1000 }) }),
  'node-redis': createSentinel({
    name: 'shop',
    sentinelRootNodes: members,
    ...(timeouts && { sentinelClientOptions: { pingInterval: 250, socket: { socketTimeout: 1000 } } }),
  }),
};
for (const client of Object.values(clients)) client.on('error', () => {});
await Promise.all([new Promise((done) => clients.ioredis.once('failoverSubscribed', done)), clients['node-redis'].connect()]);
for (const client of Object.values(clients)) await client.set('k', 'before');
console.log('ready');
await once(process.stdin, 'data');
const begin = Date.now();
await Promise.all(
  Object.entries(clients).map(async ([name, client]) => {
    while ((await client.set('k', 'after').catch(() => {})) !== 'OK') await new Promise((done) => setTimeout(done, 50));
    console.log(`${name}, ${process.argv[2]}: wrote again after ${Date.now() - begin} ms`);
  }),
);
process.exit(0);
