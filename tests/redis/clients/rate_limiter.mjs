// Lets three clients share the limits of rate-limiter-flexible. Each request must be counted exactly once.
// usage: node rate_limiter.mjs redis://HOST:PORT
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { inRounds } from './rounds.mjs';

const clients = [1, 2, 3].map(() => new Redis(process.argv[2]));
const limiters = clients.map((storeClient) => new RateLimiterRedis({ storeClient, points: 20, duration: 600 }));
const numbers = Array.from({ length: 30 }, (_, n) => n + 1);
const rounds = await inRounds(async (user) => {
  const all = await Promise.allSettled(numbers.map((n) => limiters[n % 3].consume(user)));
  assert.equal(all.filter(({ status }) => status === 'fulfilled').length, 20);
  assert.deepEqual(all.map(({ value, reason }) => (value ?? reason).consumedPoints).sort((a, b) => a - b), numbers);
  assert.ok((await limiters[0].get(user)).msBeforeNext > 0);
  await limiters[1].reward(user, 11);
  assert.equal((await limiters[2].consume(user)).remainingPoints, 0);
});
console.log(`${rounds * numbers.length} requests: each counted once`);
await Promise.all(clients.map((client) => client.quit()));
