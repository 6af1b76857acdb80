// The callers of the transfer benchmark in Node.js. usage: node load.mjs call|transact|valkey|live ADDRESS ZIPF SECONDS TOKEN
import { setTimeout as sleep } from 'node:timers/promises';
import Valkey from 'iovalkey';
import { Client, Conflict } from '../../../lib/typescript/src/index.js';

const [work, address, zipf, seconds, token] = process.argv.slice(2);
const accounts = 100_000;
let done = 0;

let sum = 0;
const sums = Float64Array.from({ length: accounts }, (_, id) => sum += (id + 1) ** -zipf);
function draw() {
  let low = 0;
  for (let wanted = Math.random() * sum, high = accounts - 1; low < high;) {
    const middle = (low + high) >> 1;
    if (sums[middle] < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}

function connect() {
  if (work === 'valkey') {
    const client = new Valkey(`redis://${address}`, { enableAutoPipelining: true });
    return (from, to) => client.fcall('transfer', 2, from, to, 1);
  }
  const client = new Client(address, { token });
  if (work === 'call') return (from, to) => client.call('transfer', [from, to, 1]);
  return (from, to) => client.transact(async (txn) => {
    const [source, target] = await txn.getMany('accounts', [from, to]);
    if (source.balance < 1n) throw new Error('insufficient funds');
    txn.put('accounts', from, { balance: source.balance - 1n });
    txn.put('accounts', to, { balance: target.balance + 1n });
  });
}

async function makeTransfers(transfer) {
  for (;;) {
    const [from, to] = [draw(), draw()];
    try {
      await transfer(from, to === from ? (from + 1) % accounts : to);
      ++done;
    } catch (error) {
      if (!(error instanceof Conflict)) throw error;
    }
  }
}

/// Changes one of a thousand rows whenever a thousand sockets have heard of the last change. They only count their messages.
async function updateSubscribers() {
  const subscribers = 1000;
  let heard = 0;
  let allHaveHeard = Promise.withResolvers();
  for (let count = 0; count < subscribers; ++count) {
    const socket = new WebSocket(`ws://${address}/live`);
    socket.onmessage = ({ data }) => {
      if (/^(=|\{"id")/.test(data) && ++heard % subscribers === 0) allHaveHeard.resolve();
    };
    await new Promise((resolve) => { socket.onopen = resolve; });
    socket.send(JSON.stringify({ token, protocol: 2 }));
    socket.send(JSON.stringify({ id: 1, query: 'first_items', args: [1000] }));
  }
  const client = new Client(address, { token });
  void (async () => {
    for (; ; ++done) {
      await allHaveHeard.promise;
      allHaveHeard = Promise.withResolvers();
      await client.call('restock', [Math.floor(1000 * Math.random())], { requestId: crypto.randomUUID() });
    }
  })();
  await allHaveHeard.promise;
}

if (work === 'live') await updateSubscribers();
else for (let clients = 0; clients < 4; ++clients) Array(40).fill(connect()).forEach(makeTransfers);
await sleep(2000);
console.log('begin');
const [before, wall, used] = [done, performance.now(), process.cpuUsage()];
await sleep(1000 * seconds);
const { user, system } = process.cpuUsage(used);
console.log(JSON.stringify({ done: done - before, seconds: (performance.now() - wall) / 1000, client_s: (user + system) / 1e6 }));
process.exit();
