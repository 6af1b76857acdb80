// ./dev bench browser: 300 calls at once from a distant page, with the TypeScript client and with plain fetch().
import assert from 'node:assert/strict';
import { openDistantPage } from './distant.mjs';

const rounds = 3;

/// Runs in the page. The client is new, so its time includes opening the socket.
async function burst(way) {
  const { Client, addresses, token } = window;
  const client = new Client(addresses, { token });
  const post = async (lot) => {
    const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
    const answer = await fetch(`http://${addresses[0]}/commands/open_lot`, { method: 'POST', headers, body: JSON.stringify(lot) });
    return (await answer.json()).result;
  };
  const call = way === 'fetch' ? post : (lot) => client.call('open_lot', lot);
  const begin = performance.now();
  const ids = await Promise.all(Array.from({ length: 300 }, (_, price) => call({ title: way, price })));
  const seconds = (performance.now() - begin) / 1000;
  client.close();
  return { seconds, done: new Set(ids).size, overtaken: ids.filter((id, at) => id > ids[at + 1]).length };
}

const { page, close } = await openDistantPage();
try {
  console.log('round  fetch() s  overtaken  client s  overtaken  ratio');
  for (let round = 1; round <= rounds; ++round) {
    const [plain, ours] = [await page.evaluate(burst, 'fetch'), await page.evaluate(burst, 'client')];
    assert.deepEqual([plain.done, ours.done], [300, 300]);
    const cells = [plain, ours].flatMap(({ seconds, overtaken }) => [seconds.toFixed(2).padStart(9), `${overtaken}`.padStart(9)]);
    console.log([`${round}`.padStart(5), ...cells, (ours.seconds / plain.seconds).toFixed(2).padStart(5)].join('  '));
  }
} finally {
  await close();
}
