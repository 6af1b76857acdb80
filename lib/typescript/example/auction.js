// Opens a lot in Flotilla's auction example, bids, and waits until the live board shows the bid.
//
// usage: [FLOTILLA_TOKEN=TOKEN] node auction.js MEMBER...
import { Client, Rejected } from 'flotilla-db';

const client = new Client(process.argv.slice(2), { token: process.env.FLOTILLA_TOKEN });
const price = 2n ** 53n;
const lot = await client.call('open_lot', { title: 'Flagship', price });

const shown = new Promise((resolve, reject) => {
  const live = client.live('board', [], {
    onResult(lots) {
      const raised = lots.find((one) => one.id === lot && one.price > price);
      if (raised) resolve(raised);
    },
    onError: (error) => live.hasEnded ? reject(error) : console.error(error.message),
  });
});

try {
  await client.call('bid', { lot, amount: 100 });
} catch (error) {
  if (!(error instanceof Rejected && error.name === 'too_low')) throw error;
  console.log(`100 is too low: bid more than ${error.fields.price}`);
}
await client.call('bid', { lot, amount: price + 1n });
console.log(`the board shows ${(await shown).price}`);

const { rows } = await client.sql('SELECT count(*) FROM bids WHERE lot = ?', [lot]);
console.log(`bids: ${rows[0][0]}`);
client.close();
