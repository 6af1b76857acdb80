// The npm package in an empty Vite project, with the React example of the manual. StrictMode acts only in the development server.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Auction } from './auction.mjs';
import { closeBrowser, faults, open, text } from './browser.mjs';
import { eventually, freeAddress } from './cluster.mjs';

const source = fileURLToPath(new URL('../..', import.meta.url));
const main = `import { StrictMode, useLayoutEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { session } from './login.js';
import { Price, useClient } from './price.js';

function App() {
  const [lot, setLot] = useState(1n);
  const [user, setUser] = useState<string | null>(null);
  const client = useClient(user);
  // This runs before the hook's effect, so it sees the first render with new inputs.
  useLayoutEffect(() => { document.querySelector('h1')!.append(document.querySelector('p')!.textContent!.trim()); }, [lot, user]);
  const logIn = (name: string) => () => setUser(session.user = name);
  return <>
    {client ? <Price client={client} lot={lot} /> : <p />}
    <button onClick={logIn('ann')}>Ann</button>
    <button onClick={logIn('eve')}>Eve</button>
    <button onClick={() => setLot(lot + 1n)}>Next</button>
    <button onClick={() => client?.call('bid', { lot, amount: 70 })}>Bid</button>
    <button onClick={() => client?.signOut()}>Sign out</button>
  </>;
}
createRoot(document.querySelector('main')!).render(<StrictMode><App /></StrictMode>);`;

test('the hook follows its query, its inputs and its user, and shows nothing after a sign-out', async (context) => {
  const auction = new Auction();
  context.after(() => Promise.all([closeBrowser(), auction.remove()]));
  const site = new URL(`http://${await freeAddress()}`);
  await auction.start(1, ['--http-origins', site.origin]);
  const [member] = auction.members;
  await auction.admit('web', '--command', 'bid', '--query', '*', '--command', 'flotilla:sign_in');
  const tokens = { ann: await auction.signIn('web', 'ann'), eve: await auction.signIn('web', 'eve') };
  const token = tokens.ann;
  for (const title of ['first', 'second']) await auction.openLot(title, 0);

  const root = join(auction.directory, 'project');
  const env = { ...process.env, FLOTILLA_TOKEN: token };
  const run = (program, ...words) => promisify(execFile)(program, words, { cwd: root, env }).catch((error) => assert.fail(error.stdout + error.stderr));
  cpSync(join(source, 'tests/react'), root, { recursive: true, verbatimSymlinks: true });
  await run('npm', 'install', '--offline', '--no-audit', (await run(join(source, 'lib/typescript/pack.sh'), '.')).stdout.trim());
  await run('npx', '--offline', 'flotilla-types', member.address, 'api.ts');
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, jsx: 'react-jsx', target: 'es2022', module: 'preserve' };
  const files = {
    'index.html': '<link rel="icon" href="data:,"><h1></h1><main></main><script type="module" src="/main.tsx"></script>',
    'tsconfig.json': JSON.stringify({ compilerOptions }),
    'login.ts': `const tokens: Record<string, string> = ${JSON.stringify(tokens)};
      export const session = { user: '' };
      export const members = '${member.address}';
      export const token = () => tokens[session.user] ?? null;`,
    'price.tsx': readFileSync(join(source, 'docs/typescript.md'), 'utf8').match(/```tsx\n(.*?)```/s)[1],
    'main.tsx': main,
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(root, name), content);
  await run(join(source, 'tests/javascript/node_modules/.bin/tsc'));
  await run('npx', '--offline', 'vite', 'build');
  const { createServer } = await import(pathToFileURL(join(root, 'node_modules/vite/dist/node/index.js')));
  const vite = await createServer({ root, logLevel: 'error', server: { host: site.hostname, port: Number(site.port), strictPort: true, watch: null } });
  context.after(() => vite.close());
  await vite.listen();

  const page = await open({ url: site.href }, ['desktop', 'light'], { others: [member] });
  const shows = (wanted) => eventually(async () => assert.equal(await text(page, 'p'), wanted));
  const click = (name) => page.getByRole('button', { name }).click();
  await click('Ann');
  await shows('0 €');
  await auction.bid('bob', 1, 50);
  await shows('50 €');
  await click('Next');
  await shows('0 €');
  await click('Bid');
  await shows('70 €');
  await click('Sign out');
  await shows('the user is signed out');
  await eventually(async () => assert.equal((await member.fetch('/schema', { headers: { Authorization: `Bearer ${token}` } })).status, 401));
  await click('Next');
  await shows('the user is signed out');
  await click('Eve');
  await auction.openLot('third', 0);
  await shows('0 €');
  assert.equal(await text(page, 'h1'), '', 'a render has shown the result for earlier inputs');
  assert.deepEqual(faults, []);
});
