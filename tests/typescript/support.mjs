// What the tests of the client in Node.js share.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { Cluster } from '../../lib/typescript/src/cluster.js';
import { Client } from '../../lib/typescript/src/index.js';
import { eventually } from '../page/cluster.mjs';

export const patiently = (check) => eventually(check, 120);

// Only a client without a token takes no sockets, but these tests need tokens on both ways. They unset the global WebSocket for HTTP.
const hasSockets = Object.getOwnPropertyDescriptor(Cluster.prototype, 'hasSockets').get;
Object.defineProperty(Cluster.prototype, 'hasSockets', {
  get() {
    return globalThis.WebSocket !== undefined && hasSockets.call(this);
  },
});

/// The values of the global WebSocket with which the client takes each way.
export const transports = Object.entries({ socket: globalThis.WebSocket, events: undefined });

/// A relay can read what a member sends to this one.
export class UncompressedSocket extends WebSocket {
  constructor(url) {
    super(url, { perMessageDeflate: false });
  }
}

/// The client is closed after the test.
export function connect(context, members, token, timeoutMs = 120_000) {
  const client = new Client(members.map(({ address }) => address), { token, timeoutMs });
  context.after(() => client.close());
  return client;
}

export async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${server.address().port}`;
}

/// Remembers what a live query says.
export class Seen {
  all = [];

  onResult(value, from) {
    this.all.push({ value, ...from });
  }
  onError(error) {
    this.all.push({ error });
  }
  get last() {
    return this.all.at(-1) ?? {};
  }
  /// For the query `history`.
  showsBid(amount) {
    return patiently(() => assert.equal(this.last.value.bids[0]?.amount, amount));
  }
  fails(expected) {
    return patiently(() => assert.throws(() => { throw this.last.error; }, expected));
  }
}
