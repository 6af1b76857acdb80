// Runs jobs of BullMQ on two workers: plain, delayed, prioritized and retried ones, and one that waits for its children.
// usage: node bullmq_jobs.mjs redis://HOST:PORT
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import { inRounds, reconnects } from './rounds.mjs';

const { hostname, port } = new URL(process.argv[2]);
const connection = { host: hostname, port: Number(port), maxRetriesPerRequest: null, retryStrategy: () => 100 };
const runs = new Map();
async function work(job) {
  if (job.name === 'retried' && job.attemptsMade === 0) throw new Error('the first attempt fails');
  runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
  return job.name === 'sum' ? Object.values(await job.getChildrenValues()).reduce((a, b) => a + b) : job.data.n ** 2;
}

// A job whose reply was lost comes back when its lock has expired.
const patience = reconnects ? { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100 } : {};
const queue = new Queue('squares', { connection });
const flows = new FlowProducer({ connection });
const events = new QueueEvents('squares', { connection, lastEventId: '0' });
const workers = [1, 2].map(() => new Worker('squares', work, { connection, concurrency: 4, runRetryDelay: 100, ...patience }));
const parts = [...workers, events, flows, queue];
for (const part of parts) part.on('error', (error) => assert.ok(reconnects, error));
const results = new Map();
events.on('completed', ({ jobId, returnvalue }) => results.set(jobId, returnvalue));

const expected = new Map();
const kinds = Object.entries({ plain: {}, delayed: { delay: 50 }, urgent: { priority: 1 }, retried: { attempts: 2 } });
await inRounds(async (round) => {
  const square = (n) => {
    const [name, options] = kinds[n % kinds.length];
    expected.set(`job-${round}-${n}`, n ** 2);
    return { name, queueName: 'squares', data: { n }, opts: { ...options, jobId: `job-${round}-${n}` } };
  };
  for (const { name, data, opts } of Array.from({ length: 20 }, (_, n) => square(n))) await queue.add(name, data, opts);
  await flows.add({ name: 'sum', queueName: 'squares', opts: { jobId: `sum-${round}` }, children: [30, 40].map(square) });
  expected.set(`sum-${round}`, 2500);
  while (results.size + 100 < expected.size) await sleep(10);
});
for (let i = 0; i < 1200 && results.size < expected.size; i++) await sleep(50);
const twice = [...runs.values()].filter((count) => count > 1).length;
console.log(`${expected.size} jobs: ${expected.size - results.size} lost, ${twice} ran more than once`);
assert.deepEqual(results, expected);
assert.equal(await queue.getCompletedCount(), expected.size);
assert.ok(twice === 0 || reconnects);
await Promise.all(parts.map((part) => part.close()));
