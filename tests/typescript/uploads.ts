// The forms of model::Blob and model::Patch, with the program of tests/cli/declared_tables.cpp.
import assert from 'node:assert/strict';
import { Client } from 'flotilla-db';
import { api, type Functions } from './api.js';

type Upload = Functions['queries']['same_upload']['args'][0];

const client = new Client(process.argv[2], { api });
const untyped = new Client(process.argv[2]);
const echo = async (upload: Upload) => (await client.query('same_upload', [upload, null]))[0];
const empty = { data: null, counts: null };

for (const data of [Uint8Array.of(0, 255, 200), new TextEncoder().encode('\ufeffAP/I é'), new Uint8Array()]) {
  const upload = await echo({ data, preview: data, counts: [[data, 1]] });
  const bytes: Uint8Array | null = upload.data;
  assert.deepEqual([bytes, upload.preview, upload.counts], [data, data, [[data, 1]]]);
  assert.deepEqual(await echo(upload), upload);
}
// @ts-expect-error: a route's base64 is not the bytes
await assert.rejects(echo({ data: 'AP/I' }), /Uint8Array/);
// @ts-expect-error: likewise
await assert.rejects(echo({ preview: 'AP/I' }), /Uint8Array/);
// @ts-expect-error: likewise
await assert.rejects(echo({ counts: { 'AP/I': 1 } }), /Uint8Array/);

for (const change of [{}, { order: null }, { order: 0 }, { preview: Uint8Array.of(65) }]) {
  assert.deepEqual(await echo(change), { ...empty, ...change });
  assert.deepEqual(await untyped.query('same_upload', [change, null]), [{ ...empty, ...change }, null]);
}
assert.deepEqual(await echo({ order: undefined }), empty);
for (const order of [null, [null], [5]] as const) assert.deepEqual(await client.query('same_upload', [{}, order]), [empty, order]);
client.close();
untyped.close();
