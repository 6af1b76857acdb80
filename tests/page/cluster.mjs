// Members of `flotilla serve --http` as processes of their own, and what `flotilla status` says about them.
import { execFile, spawn } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const program = process.env.FLOTILLA_PROGRAM;

export async function freeAddress() {
  const server = createServer();
  await new Promise((ready) => server.listen(0, '127.0.0.1', ready));
  const { port } = server.address();
  await new Promise((closed) => server.close(closed));
  return `127.0.0.1:${port}`;
}

/// The words before a command that give it a small disk, which ends with it.
function smallDisk(directory) {
  mkdirSync(directory, { recursive: true });
  const mount = 'mount -t tmpfs -o size=700m tmpfs "$0" && exec "$@"';
  return ['unshare', '--mount', ...process.getuid() === 0 ? [] : ['--map-root-user'], 'sh', '-c', mount, directory];
}

class Member {
  constructor(directory, address, words, served, env) {
    Object.assign(this, { directory, address, words, served, env });
    this.url = `http://${address}/`;
  }
  start() {
    const log = openSync(`${this.directory}.log`, 'a');
    const words = [this.served, 'serve', this.directory, '--http', '--listen', this.address, ...this.words];
    const [command, ...rest] = [...this.small ? smallDisk(this.directory) : [], ...words];
    this.process = spawn(command, rest, { stdio: ['ignore', log, log], env: { ...process.env, ...this.env } });
    this.ended = new Promise((ended) => this.process.on('exit', ended));
  }
  async end() {
    this.process?.kill('SIGKILL');
    await this.ended;
  }
  /// Takes all space of its small disk, and returns the file that has it.
  fillDisk() {
    const path = `/proc/${this.process.pid}/root${this.directory}/ballast`;
    const file = openSync(path, 'w');
    try {
      for (const zeros = Buffer.alloc(1 << 20); writeSync(file, zeros) === zeros.length;);
    } catch (error) {
      if (error.code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
    return path;
  }
  fetch(path, options = {}) {
    return fetch(new URL(path, this.url), { signal: AbortSignal.timeout(5000), ...options });
  }
}

export class Cluster {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-page-'));
  members = [];

  /// `served`: the program of its members.
  constructor(served = program, env = {}) {
    Object.assign(this, { served, env });
  }
  async start(count, words = []) {
    const addresses = [];
    while (addresses.length < count) addresses.push(await freeAddress());
    for (const address of addresses) this.add(address, ['--cluster', addresses.join(','), ...words]).start();
  }
  add(address, words) {
    const member = new Member(join(this.directory, `${this.members.length + 1}`), address, words, this.served, this.env);
    this.members.push(member);
    return member;
  }
  async join() {
    return this.add(await freeAddress(), ['--join', this.members[0].address]);
  }
  end(members = this.members) {
    return Promise.all(members.map((member) => member.end()));
  }
  /// What `flotilla status --json` says.
  async status() {
    const answers = this.members.map(({ address }) => address).join(',');
    const words = ['status', '--json', '-c', answers];
    const { stdout } = await promisify(execFile)(program, words).catch((error) => error);  // it also fails if all is not well
    return JSON.parse(stdout);
  }
  async leader() {
    const { leader } = await this.status();
    return this.members.find(({ address }) => address === leader?.address);
  }
  async remove() {
    await this.end();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/// Repeats `check` until it no longer throws.
export async function eventually(check, seconds = 20) {
  for (const end = Date.now() + seconds * 1000; ;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
      await new Promise((again) => setTimeout(again, 100));
    }
  }
}
