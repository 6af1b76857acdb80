// What users have written goes into textContent, so it stays text.
import { Client } from './flotilla-db/index.js';

const $ = (selector, within = document) => within.querySelector(selector);
let client;

function sentenceOf(error) {
  if (error.status === 401) return 'Your token is wrong or revoked.';
  if (error.name === 'too_low') return `Bid more than ${error.fields.price} €.`;
  if (error.name === 'closed') return 'This lot is closed.';
  if (error.code === 'outcome_unknown') return 'No member answers, so it is not known whether this has arrived.';
  return error.message;
}

function say(sentence, state = '') {
  $('#state').textContent = sentence;
  document.body.className = state;
}

function addRow(id) {
  const row = $('#lot').content.firstElementChild.cloneNode(true);
  row.id = `lot-${id}`;
  $('form', row).addEventListener('submit', async (event) => {
    event.preventDefault();
    const amount = BigInt($('input', row).value);
    event.target.reset();
    $('output', row).textContent = 'Bidding…';
    $('output', row).textContent = await client.call('bid', { lot: id, amount })
      .then(() => `Your bid of ${amount} € is in.`, sentenceOf);
  });
  return $('#lots').appendChild(row);
}

/// Keeps the rows that exist, with what the user is typing in them.
function showBoard(lots, { member }) {
  const rows = lots.map(({ id, title, price, winner }) => {
    const row = $(`#lot-${id}`) ?? addRow(id);
    $('h2', row).textContent = title;
    $('.price', row).textContent = `${price} €, ${winner === null ? 'no bid yet' : `bid by ${winner}`}`;
    $('input', row).placeholder = BigInt(price) + 1n;
    return row;
  });
  for (const row of [...$('#lots').children]) if (!rows.includes(row)) row.remove();
  say(`Live from ${member}.${lots.length === 0 ? ' No lot is open.' : ''}`);
}

$('#enter').addEventListener('submit', (event) => {
  event.preventDefault();
  const form = event.target;
  try {
    client = new Client(form.elements.members.value, { token: form.elements.token.value.trim() });
  } catch (error) {
    return say(error.message);
  }
  form.hidden = true;
  const board = client.live('board', [], {
    onResult: showBoard,
    onError(error) {
      say(sentenceOf(error), 'stale');
      if (!board.hasEnded) return;
      $('#lots').replaceChildren();
      form.hidden = false;
    },
  });
});
