// The TypeScript side of round_trip_test.py. Each line of input is a request, whose values say their types in JavaScript.
import { createInterface } from 'node:readline';
import { Client } from '../../lib/typescript/src/index.js';

const mapValues = (object, change) => Object.fromEntries(Object.entries(object).map(([name, one]) => [name, change(one)]));

function valueOf([type, content]) {
  switch (type) {
    case 'bigint': return BigInt(content);
    case 'number': return Number(content);
    case 'bytes': return new Uint8Array(Buffer.from(content, 'hex'));
    case 'array': return content.map(valueOf);
    case 'object': return mapValues(content, valueOf);
    default: return content;
  }
}

function described(value) {
  if (value === null) return ['null', null];
  if (value instanceof Uint8Array) return ['bytes', Buffer.from(value).toString('hex')];
  if (Array.isArray(value)) return ['array', value.map(described)];
  if (typeof value === 'object') return ['object', mapValues(value, described)];
  if (typeof value === 'number' || typeof value === 'bigint') return [typeof value, Object.is(value, -0) ? '-0' : String(value)];
  return [typeof value, value];
}

const client = new Client(process.argv[2]);
for await (const line of createInterface({ input: process.stdin })) {
  const { table, key, row } = JSON.parse(line);
  const rows = await client.transact((txn) => row ? txn.put(table, valueOf(key), valueOf(row)) : txn.rows(table));
  console.log(JSON.stringify((rows ?? []).map((one) => [described(one.key), described(one.value)])));
}
client.close();
