#!/usr/bin/env node
import { readFile, writeFile } from 'node:fs/promises';
import { errorOf, reasonOf } from '../src/errors.js';
import { checkAddress, readAnswer, send } from '../src/http.js';
import { moduleOf } from './declarations.js';
import { describe } from './openapi.js';

const usage = `usage: flotilla-types MEMBER|FILE.json OUTPUT.ts

Writes the types of a program's commands and queries, for the option \`api\` of a Client.
A member is asked for /openapi.json, with the token in FLOTILLA_TOKEN.
A file holds that document.`;

/** @param {string} member */
async function download(member) {
  checkAddress(member);
  const token = process.env.FLOTILLA_TOKEN;
  const headers = new Headers(token ? { Authorization: `Bearer ${token}` } : {});
  const response = await send(member, '/openapi.json', { headers, signal: AbortSignal.timeout(60_000) });
  if (response.ok) return response.text();
  if (response.status === 401 && !token) throw new Error('it needs a token. Set FLOTILLA_TOKEN');
  throw errorOf(await readAnswer(response));
}

const [source, output, ...rest] = process.argv.slice(2);
if (source === '--help' || source === '-h') {
  console.log(usage);
} else if (!/(?<!\.d)\.m?ts$/.test(output ?? '') || rest.length > 0) {
  console.error(usage);
  process.exitCode = 2;
} else {
  try {
    const document = await (source.endsWith('.json') ? readFile(source, 'utf8') : download(source));
    await writeFile(output, moduleOf(describe(JSON.parse(document))));
  } catch (error) {
    console.error(`flotilla-types: ${source}: ${reasonOf(error)}`);
    process.exitCode = 1;
  }
}
