// What the tests of the console share.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { looksGood, text } from './browser.mjs';
import { Cluster, eventually } from './cluster.mjs';

export const desktop = ['desktop', 'light'];

/// Members of tests/cli/declared_tables.cpp in one of its versions.
export class Application extends Cluster {
  constructor(version, served = process.env.DECLARED_TABLES) {
    super(served, { VERSION: version });
  }
  async start(count = 1, words = []) {
    await super.start(count, words);
    this.run(['status', '--wait']);
    this.run(['migrate']);
    return this.members[0];
  }
  run(words, input) {
    const env = { ...process.env, FLOTILLA: this.members.map(({ address }) => address).join(',') };
    return execFileSync(process.env.FLOTILLA_PROGRAM, words, { env, input, encoding: 'utf8', stdio: 'pipe' }).trim();
  }
  /// Runs a command that the page suggests in a shell that knows nothing of this cluster.
  async runAsWritten(locator) {
    const env = { PATH: `${dirname(process.env.FLOTILLA_PROGRAM)}:${process.env.PATH}` };
    const command = await locator.innerText();
    assert.match(command, / -c 127\.0\.0\.1:\d+$/); // or it would ask the default address
    return execFileSync('sh', ['-c', command], { env, encoding: 'utf8', stdio: 'pipe' });
  }
  /// `rows` are pairs of a key and a value.
  load(table, rows) {
    this.run(['import', table, '-'], rows.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join(''));
  }
}

/// Members of `flotilla` itself, with a table file.
export class Warehouse extends Application {
  tables = {
    suppliers: {
      key: 'uuid',
      row: { name: 'text', logo: 'blob', codes: 'list(u8)', city: 'optional(text)', street: 'optional(text)' },
      parts: { by_name: { unique: ['name'], ignore_case: true }, by_place: { index: ['city', 'street'], sparse: true } },
    },
    deliveries: {
      key: { region: 'text', day: 'date' },
      row: { supplier: 'uuid', price: 'decimal(2)' },
      parts: { by_supplier: { reference: ['supplier'], target: 'suppliers' }, turnover: { total: ['region'], sum: ['price'] } },
    },
  };
  #file = join(this.directory, 'tables.json');

  constructor() {
    super('', process.env.FLOTILLA_PROGRAM);
  }
  writeTables() {
    writeFileSync(this.#file, JSON.stringify(this.tables));
  }
  start(count) {
    this.writeTables();
    return super.start(count, ['--tables', this.#file]);
  }
}

const settled = (page) =>
  page.waitForFunction(() => document.querySelector('#tabs a') && !document.querySelector('[inert], [aria-busy]'));

/// As if the user had pasted a link into the tab.
export async function visit(page, view) {
  await page.goto(`${page.member.url}#${view}`);
  await settled(page);
}

export async function press(page, name) {
  await page
    .getByRole('link', { name, exact: true })
    .or(page.getByRole('button', { name, exact: true }))
    .first()
    .click();
  await settled(page);
}

export async function choose(page, selector, value) {
  await page.locator(selector).selectOption(value);
  await settled(page);
}

export const says = (page, selector, wanted) =>
  eventually(async () => assert.match(await text(page, selector), wanted));

/// Compares the exact text of each element, in which a sign such as that for null stands «so».
export const shows = (page, selector, wanted) =>
  eventually(async () => {
    const shown = await page.locator(selector).evaluateAll((all) =>
      all.map((element) => {
        const copy = element.cloneNode(true);
        for (const sign of copy.querySelectorAll('.sign')) sign.replaceWith(`«${sign.textContent}»`);
        return copy.textContent;
      }),
    );
    assert.deepEqual(shown, wanted.map(String));
  });

export const row = (number) => `.rows tbody tr:nth-child(${number}) td`;
export const column = (number) => `.rows tbody td:nth-of-type(${number})`;
export const headings = '.rows thead bdi';

export async function looksGoodTwice(page, state) {
  const [size, look] = [page.viewportSize(), page.look];
  await looksGood(page, state);
  page.look = 'narrow-dark';
  await Promise.all([page.setViewportSize({ width: 320, height: 640 }), page.emulateMedia({ colorScheme: 'dark' })]);
  try {
    await looksGood(page, state);
  } finally {
    page.look = look;
    await Promise.all([page.setViewportSize(size), page.emulateMedia({ colorScheme: 'light' })]);
  }
}

/// Holds back the next request that matches. Its `release()` returns when the page has had the chance to show the answer.
export async function holdNext(page, pattern) {
  let take;
  const held = new Promise((resolve) => {
    take = resolve;
  });
  await page.route(pattern, take, { times: 1 });
  const release = async () => {
    const route = await held;
    await route.continue();
    await (await route.request().response())?.finished();
    await page.evaluate(async () => {
      await (await fetch('/tables')).text();
    });
  };
  return { held, release };
}
