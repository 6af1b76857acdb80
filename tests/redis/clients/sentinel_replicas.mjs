// node-redis reads its own writes from two replicas, and then from one. A line on standard input announces the loss.
// usage: node sentinel_replicas.mjs PORT
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSentinel } from 'redis-newest';

setTimeout(() => process.exit(1), 90_000);
const sentinelRootNodes = [{ host: '127.0.0.1', port: Number(process.argv[2]) }];
const client = createSentinel({ name: 'mymaster', sentinelRootNodes, replicaPoolSize: 1 });
client.on('error', () => {});

async function writeAndRead() {
  for (const value of 'abcd') {
    await client.set('k', value);
    assert.equal(await client.get('k'), value);
  }
}

await client.connect();
await writeAndRead();
console.log('ready');
await once(process.stdin, 'data');
await writeAndRead();
process.exit(0);
