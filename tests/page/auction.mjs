// A cluster of examples/auction, with a token for each role.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from './cluster.mjs';

export const markup = '<img src=x onerror=alert(1)>  & </code>';
export const large = 2n ** 53n + 1n;  // the first integer that a JavaScript number cannot hold

/// Serves the files of the example at `origin`.
export async function serveSite() {
  const site = createServer(({ url }, answer) => {
    const [path, type] = url.endsWith('.js') ? [url, 'text/javascript'] : ['/index.html', 'text/html'];
    readFile(new URL(`../../examples/auction${path}`, import.meta.url))
      .then((file) => answer.writeHead(200, { 'Content-Type': type }).end(file), () => answer.writeHead(404).end());
  });
  await new Promise((ready) => site.listen(0, '127.0.0.1', ready));
  return Object.assign(site, { origin: `http://127.0.0.1:${site.address().port}` });
}

export class Auction extends Cluster {
  tokens = { member: 'the token of the members themselves' };

  constructor() {
    super(process.env.AUCTION);
  }
  async start(count, words = []) {
    const file = join(this.directory, 'token');
    writeFileSync(file, this.tokens.member, { mode: 0o600 });
    await super.start(count, ['--http-token', file, ...words]);
    await this.run('status', '--wait');
    await this.run('migrate');
    await this.admit('seller', '--command', 'open_lot', '--command', 'close_lot');
    for (const name of ['alice', 'bob']) await this.admit(name, '--command', 'bid', '--query', '*');
  }
  async run(...words) {
    const env = { ...process.env, FLOTILLA: this.members.map(({ address }) => address).join(',') };
    return (await promisify(execFile)(this.served, words, { env })).stdout.trim();
  }
  async admit(name, ...rights) {
    this.tokens[name] = await this.run('token', 'create', name, ...rights);
    return this.tokens[name];
  }
  /// Returns the token of a new sign-in.
  async signIn(issuer, user, seconds = 3600) {
    const headers = { Authorization: `Bearer ${this.tokens[issuer]}` };
    const answer = await this.members[0].fetch('/sign-ins', { method: 'POST', headers, body: JSON.stringify({ user, seconds }), signal: null });
    assert.ok(answer.ok);
    return (await answer.json()).token;
  }
  /// Gives the leadership to this member.
  async lead(member) {
    await this.run('status', '--wait');
    if (await this.leader() !== member) await this.run('transfer', member.address);
    assert.equal(await this.leader(), member);
  }
  /// Runs a command as `name`, on any member that answers, and returns the text of its result.
  async call(name, command, body) {
    const headers = { Authorization: `Bearer ${this.tokens[name]}`, 'Idempotency-Key': `${Math.random()}` };
    for (let attempt = 0; attempt < 100; ++attempt) {
      const member = this.members[attempt % this.members.length];
      const answer = await member.fetch(`/commands/${command}`, { method: 'POST', headers, body }).catch(() => null);
      if (!answer || answer.status >= 500) continue;
      const text = await answer.text();
      assert.equal(answer.status, 200, text);
      return text.match(/"result":(.*)}/)[1];
    }
    assert.fail(`no member has run ${command}`);
  }
  openLot(title, price) {
    return this.call('seller', 'open_lot', `{"title": ${JSON.stringify(title)}, "price": ${price}}`);
  }
  bid(name, lot, amount) {
    return this.call(name, 'bid', `{"lot": ${lot}, "amount": ${amount}}`);
  }
}
