// The console's views of tables, of the schema and of SQL.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { closeBrowser, faults, looksGood, open } from './browser.mjs';
import {
  Application,
  choose,
  column,
  desktop,
  headings,
  holdNext,
  looksGoodTwice,
  press,
  row,
  says,
  shows,
  visit,
} from './console.mjs';

const [shop, company] = [new Application('values'), new Application('company')];
const uuid = '123e4567-e89b-12d3-a456-426614174000';
const markup = '<img src=x onerror=alert(1)>';
const numbers = (first, last, step = Math.sign(last - first)) =>
  Array.from({ length: (last - first) / step + 1 }, (_, i) => first + i * step);
let bills, people; // pages

before(async () => {
  await shop.start();
  const bill = {
    total: '12.50',
    state: 'paid',
    due: '2026-12-31',
    at: '2026-12-31T17:30:00Z',
    delay: '90s',
    ref: uuid,
    note: 'two\nlines ',
    count: '-9007199254740993',
    level: 0.5,
    tags: [markup],
    image: [0, 255],
  };
  const notes = [null, '', 'null', { base64: '/wA=' }, '\u202eabc\0', markup];
  shop.load('bills', [[1, bill], ...notes.map((note, i) => [i + 2, { note }]), ['9007199254740993', { note: 'last' }]]);
  await company.start();
  company.load('teams', [
    ['blue', { head: null }],
    ['red', { head: null }],
  ]);
  company.load(
    'people',
    numbers(1, 120).map((id) => [id, { team: id % 2 ? 'red' : 'blue', boss: id > 1 ? 1 : null, pay: 100 * id }]),
  );
  [bills, people] = await Promise.all([shop, company].map(({ members }) => open(members[0], desktop)));
});

after(async () => {
  await closeBrowser();
  await Promise.all([shop.remove(), company.remove()]);
});

async function select(page, fields) {
  for (const [label, value] of Object.entries(fields)) await page.getByLabel(label).fill(value);
  await press(page, 'Select');
}

async function runSql(page, statement) {
  await page.getByLabel('Statement').fill(statement);
  await page.keyboard.press('Control+Enter');
}

test('each field has a column, in which its value is readable and exact', async () => {
  await press(bills, 'Tables');
  await shows(bills, headings, [
    'key',
    'total',
    'state',
    'due',
    'at',
    'delay',
    'ref',
    'note',
    'count',
    'level',
    'tags',
    'image',
  ]);
  await shows(bills, row(1), [
    1,
    '12.50',
    'paid',
    '2026-12-31',
    '2026-12-31T17:30:00Z',
    'PT1M30S',
    uuid,
    'two«↵»lines«␣»',
    '-9007199254740993',
    0.5,
    `["${markup}"]`,
    '«2 bytes» 00 ff',
  ]);
  await shows(bills, column(8), [
    'two«↵»lines«␣»',
    '«null»',
    '«empty»',
    'null',
    '«2 bytes» ff 00',
    '«U+202E»abc«U+0000»',
    markup,
    'last',
  ]);
  await looksGoodTwice(bills, 'values');
  await press(bills, 'Open this row');
  await shows(bills, 'dialog dd:nth-of-type(8)', ['two«↵»\nlines«␣» ']);
  await looksGoodTwice(bills, 'row');
  await press(bills, 'Close');
});

test('a key is selected as it is shown', async () => {
  await select(bills, { 'Key is': '9007199254740993' });
  await shows(bills, column(1), ['9007199254740993']);
  await choose(bills, '#index', 'by_total');
  assert.match(await bills.getByLabel('Key is').getAttribute('placeholder'), /^decimal\(2\)/);
  await select(bills, { 'Key is': '12.50' });
  await shows(bills, column(1), [1]);
  await select(bills, { 'Key is': markup });
  await says(bills, '#rows', /<img.* is no key of bills.by_total/);
});

test('a plain table has a column for each field of its documents, and hides no other value', async () => {
  const large = 'ä'.repeat(10_000);
  const values = {
    a: `{"${markup}":1,"n":null}`,
    b: '{"n":{"base64":"YQ=="}}',
    c: '{"n":1,"n":2}',
    d: '',
    '%ff': large,
  };
  for (const [key, body] of Object.entries(values))
    await bills.member.fetch(`/tables/a%2Fb%20%26%23/${key}`, { method: 'PUT', body });
  await press(bills, 'Tables');
  await shows(bills, '#view h1', ['a/b &#']);
  await shows(bills, headings, ['key', markup, 'n']);
  await shows(bills, '.rows tbody td', [
    'a',
    1,
    '«null»',
    'b',
    '«absent»',
    '{"base64":"YQ=="}',
    'c',
    values.c,
    'd',
    '«empty»',
    '«1 byte» ff',
    `${large.slice(0, 120)}…`,
  ]);
  await looksGood(bills, 'plain');
  await choose(bills, '#form', 'hex');
  await select(bills, { 'Key begins with': 'f' });
  await says(bills, '#rows', /pairs of digits/);
  await select(bills, { 'Key begins with': 'ff' });
  await press(bills, 'Open this row');
  const [download] = await Promise.all([bills.waitForEvent('download'), press(bills, 'Download all 20,000 bytes')]);
  assert.equal(readFileSync(await download.path(), 'utf8'), large);
  await press(bills, 'Close');
});

test('pages lead in both directions, also after a reload and by the history', async () => {
  const has = (first, last) => shows(people, column(1), numbers(first, last));
  await visit(people, 'tables?name=people');
  await has(1, 50);
  await press(people, 'Next');
  await has(51, 100);
  await people.keyboard.press('Enter'); // the link keeps the focus
  await has(101, 120);
  await people.reload();
  await has(101, 120);
  await shows(people, '.pager [href]', ['First', 'Previous']);
  await press(people, 'Previous');
  await has(51, 100);
  await choose(people, '#order', 'descending');
  await has(120, 71);
  await press(people, 'Last');
  await has(50, 1);
  await people.goBack();
  await has(120, 71);
  await select(people, { From: '7', Below: '10' });
  await has(9, 7);
});

test('indexes select rows, and neither they nor totals are listed as tables', async () => {
  await visit(people, 'tables?name=people');
  await shows(people, '#list > ul bdi', ['locks', 'people', 'tasks', 'teams', 'things', 'users', 'words']);
  await choose(people, '#index', 'by_team');
  await select(people, { 'Key is': 'blue' });
  await press(people, 'Next');
  await shows(people, column(1), numbers(102, 120, 2));
  await looksGood(people, 'index');
  await choose(people, '#index', 'by_boss'); // log-structured
  await select(people, { 'Key is': '1' });
  await press(people, 'Last');
  await press(people, 'Previous');
  await shows(people, column(1), numbers(21, 70));
});

test('the schema has the fields, indexes and rules, and leads to a total', async () => {
  await press(people, 'Schema');
  await looksGoodTwice(people, 'schema');
  await press(people, 'people 120');
  for (const line of [
    /key i32 key team text boss i32\? pay i64/,
    /Indexes.*by_team team text/,
    /is_paid A check/,
    /by_team Refers to teams by team, and is removed with it/,
    /Referred to by.*teams by_head/,
  ])
    await says(people, 'article', line);
  await press(people, 'The count and 1 sum of each group');
  await shows(people, row(2), ['red', 60, 360000]);
});

test('SQL shows exact values and errors, and the history keeps its statements', async () => {
  await press(people, 'SQL');
  await runSql(people, `SELECT 9007199254740993 AS "${markup}", NULL AS n, '' AS n,\n  x'00ff' AS b, '${markup}' AS t`);
  const wanted = ['9007199254740993', '«null»', '«empty»', '«2 bytes» 00 ff', markup];
  await shows(people, row(1), wanted);
  await shows(people, headings, [markup, 'n', 'n', 'b', 't']);
  await looksGoodTwice(people, 'sql');
  await runSql(people, 'SELECT wage FROM people');
  await says(people, '#outcome', /wage/);
  await shows(people, '#result', ['']);
  await people.goBack();
  await shows(people, row(1), wanted);
  await people.reload();
  await shows(people, row(1), wanted);
  await runSql(people, 'SELECT row_number() OVER () FROM people, teams');
  await press(people, 'Show more');
  await shows(people, column(1), numbers(1, 240));
});

test('a statement from a link waits for its reader, and can be live', async () => {
  await visit(people, 'sql?statement=SELECT+count(*)+FROM+teams&live=yes');
  await says(people, '#outcome', /comes from a link/);
  await press(people, 'Run');
  await shows(people, row(1), [2]);
  company.load('teams', [['green', { head: null }]]);
  await shows(people, row(1), [3]);
});

test('a slow answer does not replace a newer one', async () => {
  await press(people, 'SQL');
  const statement = await holdNext(people, /\/sql\?/);
  await runSql(people, 'SELECT 1');
  await statement.held;
  await runSql(people, 'SELECT 2');
  await shows(people, row(1), [2]);
  await statement.release();
  await shows(people, row(1), [2]);
  const alerts = await people.evaluateHandle(() => {
    const seen = [];
    const look = () => seen.push(...Array.from(document.querySelectorAll('p.failure'), (one) => one.textContent));
    new MutationObserver(look).observe(document.body, { childList: true, subtree: true });
    return seen;
  });
  for (const pattern of [/\/schema\?/, /\/tables\/people\?/]) {
    const slow = await holdNext(people, pattern);
    await people.goto(`${people.member.url}#tables?name=people`);
    await slow.held;
    await visit(people, 'tables?name=teams');
    await slow.release();
    await shows(people, headings, ['key', 'head']);
  }
  assert.deepEqual(await alerts.jsonValue(), []);
});

test('a named token is told which permission it lacks', async () => {
  const token = company.run(['token', 'create', 'ann', '--read', 'teams']);
  const page = await open(people.member, desktop);
  const signIn = async (secret) => {
    await page.setExtraHTTPHeaders({ Authorization: `Bearer ${secret}` });
    await page.reload();
  };
  await signIn(token);
  const lacks = {
    'tables?name=people': /--read/,
    'schema?name=people': /--read/,
    sql: /--sql/,
    'commands?name=save': /--command/,
  };
  for (const [view, permission] of Object.entries(lacks)) {
    await visit(page, view);
    await says(page, '#view', permission);
  }
  await says(page, '#caller', /^Signed in as ann$/);
  await signIn(company.run(['token', 'create', 'bob', '--read', 'teams', '--sql']));
  await visit(page, 'sql');
  await shows(page, '#list bdi', ['teams']);
  await runSql(page, 'SELECT * FROM people');
  await says(page, '#outcome', /bob.*people/);
  await page.close();
});

test('while a migration runs, rows of the previous layout are marked', async (t) => {
  const old = new Application('');
  t.after(() => old.remove());
  const member = await old.start();
  old.run(['call', 'fill', '1000']);
  await member.end();
  member.env = { VERSION: 'layout' };
  member.words.push('--auto-migrate=false');
  member.start();
  old.run(['status', '--wait']);
  old.run(['call', 'tick', '0']); // a step keeps to its pace only beside other work
  const migration = spawn(process.env.FLOTILLA_PROGRAM, ['migrate', '-c', member.address, '--rows-per-second', '1']);
  t.after(() => migration.kill());
  await once(migration.stderr, 'data');
  old.run(['call', 'tick', '100']);
  const page = await open(member, desktop);
  await visit(page, 'tables?name=users&key=998');
  await shows(page, headings, ['key', 'email', 'city', 'tags', 'rank']);
  await shows(page, row(1), [998, '«previous layout» {"email":"mail998","city":"city8","tags":["tag998"]}']);
  await page.close();
});

test('hidden tabs with data leave their connections to the others', async () => {
  for (let count = 0; count < 6; ++count) {
    const tab = await people.context().newPage();
    await tab.goto(`${people.member.url}#tables?name=teams`);
    await says(tab, '#pulse', /Healthy/);
    await tab.evaluate(() =>
      Object.defineProperty(document, 'hidden', { value: true }).dispatchEvent(new Event('visibilitychange')),
    );
  }
  await visit(people, 'tables?name=people&key=3');
  await shows(people, column(1), [3]);
});

test('no page had an error, ran a script from the data, or asked another host', () => assert.deepEqual(faults, []));
