// Pages in a real browser. SHOTS=DIRECTORY keeps pictures of every state, wide and narrow, light and dark.
// PAGE_FILES=DIRECTORY takes the console's scripts and styles from there, so that a change to them needs no build.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { chromium } from 'playwright-core';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const sizes = { desktop: [1440, 1000], phone: [390, 844], narrow: [320, 640] };

export const faults = [];  // what must not happen in any page
let browser;

/// Opens `member.url`. The page may also ask the members in `others`. `token` is the password that the user would enter.
export async function open(member, [size, colorScheme], { others = [], token } = {}) {
  browser ??= chromium.launch({
    executablePath: execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim(),
    chromiumSandbox: process.getuid() !== 0,
  });
  const [width, height] = sizes[size];
  const httpCredentials = token && { username: '', password: token };
  const context = await (await browser).newContext({ viewport: { width, height }, colorScheme, httpCredentials });
  const fromDirectory = (route) => route.fulfill({ path: `${process.env.PAGE_FILES}/${route.request().url().split('/').at(-1)}` });
  if (process.env.PAGE_FILES) await context.route('**/status/files/*', fromDirectory);
  const page = await context.newPage();
  Object.assign(page, { member, look: `${size}-${colorScheme}` });
  page.on('pageerror', (error) => faults.push(`${page.look}: ${error.message}`));
  page.on('dialog', (dialog) => { faults.push(`a script in the data ran: ${dialog.message()}`); dialog.dismiss(); });
  page.on('console', (line) => { if (/Content Security Policy/.test(line.text())) faults.push(line.text()); });
  page.on('request', (request) => {
    const url = request.url();
    const isKnown = url.startsWith('data:') || [member, ...others].some((one) => url.startsWith(one.url));
    if (!isKnown) faults.push(`a request to another host: ${url}`);
  });
  await page.goto(member.url, { waitUntil: 'domcontentloaded' });
  return page;
}

export const closeBrowser = async () => (await browser)?.close();

export const text = async (page, selector) => (await page.locator(selector).innerText()).replace(/\s+/g, ' ').trim();

async function keepPictures(page, state) {
  const size = page.viewportSize();
  for (const width of [360, 1280]) {
    for (const colorScheme of ['dark', 'light']) {
      await Promise.all([page.setViewportSize({ width, height: 800 }), page.emulateMedia({ colorScheme })]);
      await page.screenshot({ path: `${process.env.SHOTS}/${state}-${width}-${colorScheme}.png`, fullPage: true });
    }
  }
  await Promise.all([page.setViewportSize(size), page.emulateMedia({ colorScheme: page.look.split('-')[1] })]);
}

export async function looksGood(page, state) {
  if (process.env.SHOTS) await keepPictures(page, state);
  const sideways = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(sideways <= 0, `${page.look} scrolls sideways by ${sideways} pixels`);
  const found = await page.evaluate(`${axe}; axe.run(document).then(({ violations }) =>
    violations.map(({ id, nodes }) => id + ': ' + nodes.map((node) => node.html).join(' ')))`);
  assert.deepEqual(found, [], page.look);
}
