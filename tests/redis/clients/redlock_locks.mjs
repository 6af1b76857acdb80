// Lets four clients compete for a lock of Redlock, and checks that no two of them ever hold it.
// usage: node redlock_locks.mjs redis://HOST:PORT
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import Redlock from 'redlock';
import { inRounds, reconnects } from './rounds.mjs';

const duration = reconnects ? 3000 : 60_000; // a lock whose reply was lost stays until it expires
let validUntil = 0; // of the lock that a client holds now
let taken = 0;

async function compete() {
  const client = new Redis(process.argv[2], { maxRetriesPerRequest: null, retryStrategy: () => 100 });
  client.on('error', (error) => assert.ok(reconnects, error));
  const redlock = new Redlock([client], { retryCount: -1, retryDelay: 10, retryJitter: 5 });
  await inRounds(async () => {
    for (let i = 0; i < 10; i++) {
      const asked = Date.now();
      const lock = await redlock.acquire(['account'], duration);
      const own = asked + duration - 100; // the lock cannot expire before
      if (own > Date.now()) {
        assert.ok(validUntil < Date.now(), 'two clients hold the lock');
        validUntil = own;
      }
      taken++;
      await client.set('balance', Number(await client.get('balance')) + 1);
      if (validUntil === own) validUntil = 0;
      await redlock.release(lock, { retryCount: 0 }).catch((error) => assert.ok(reconnects, error));
    }
  });
  const balance = Number(await client.get('balance'));
  await client.quit();
  return balance;
}

const balance = Math.max(...(await Promise.all([1, 2, 3, 4].map(compete))));
console.log(`${taken} locks: none held twice, ${taken - balance} updates lost`);
assert.ok(balance === taken || reconnects); // there, a client may write after its lock has expired
