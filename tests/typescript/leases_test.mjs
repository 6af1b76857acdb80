// keepAlive() of the TypeScript client, against a real member.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Cluster } from '../page/cluster.mjs';
import { connect, patiently } from './support.mjs';

const cluster = new Cluster(process.env.DECLARED_TABLES, { VERSION: 'leases' });
before(() => cluster.start(1));
after(() => cluster.remove());

test('a holder learns what becomes of its lease', async (context) => {
  const client = connect(context, cluster.members);
  let told;
  const lease = await client.keepAlive(await client.call('grant', [3]), (state) => { told = state; });
  assert.deepEqual([lease.isHeld, told], [true, 'held']);
  await cluster.end();
  await patiently(() => assert.equal(told, 'uncertain'));
  assert.ok(!lease.isHeld);
  cluster.members[0].start();
  await patiently(() => assert.equal(told, 'held'));
  assert.equal(await client.call('revoke', [lease.id]), true);
  await patiently(() => assert.equal(told, 'ended'));
  await assert.rejects(client.keepAlive(lease.id), { code: 'not_found' });

  const other = await client.keepAlive(await client.call('grant', [3600]));
  await other.release();
  assert.equal(await client.call('revoke', [other.id]), false);
  const forgotten = await client.keepAlive(await client.call('grant', [3600]));
  client.close();
  assert.equal(forgotten.state, 'uncertain');
});
