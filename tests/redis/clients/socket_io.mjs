// Joins two servers of Socket.IO by its Redis adapter. A client of one gets what the other sends, once and in order.
// usage: node socket_io.mjs redis://HOST:PORT [redis://OTHER_MEMBER]
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createAdapter } from '@socket.io/redis-adapter';
import Redis from 'ioredis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { inRounds } from './rounds.mjs';

async function serve(url) {
  const [publisher, subscriber] = [1, 2].map(() => new Redis(url));
  const http = createServer();
  const server = new Server(http, { adapter: createAdapter(publisher, subscriber, { requestsTimeout: 60_000 }) });
  server.on('connection', (socket) => socket.join('room'));
  await once(http.listen(0, '127.0.0.1'), 'listening');
  await subscriber.ping(); // the adapter has subscribed before
  return { server, port: http.address().port };
}

const [near, far] = [await serve(process.argv[2]), await serve(process.argv.at(-1))];
const client = io(`http://127.0.0.1:${near.port}`, { transports: ['websocket'] });
let [sent, received] = [0, 0];
client.on('number', (number) => assert.equal(number, received++));
client.on('count', (answer) => answer(received));
await once(client, 'connect');
await inRounds(async () => {
  far.server.to('another room').emit('number', -1);
  for (let i = 0; i < 20; i++) far.server.to('room').emit('number', sent++);
  assert.deepEqual(await far.server.timeout(60_000).emitWithAck('count'), [sent]);
  assert.deepEqual((await far.server.in('room').fetchSockets()).map(({ id }) => id), [client.id]);
});
console.log(`${sent} messages: each arrived once`);
process.exit(0);
