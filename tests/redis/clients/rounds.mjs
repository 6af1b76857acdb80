// leader_killed.py keeps a file while it kills leaders. A program repeats its work for so long, and at least once.
import { existsSync } from 'node:fs';

export async function inRounds(work) {
  let round = 0;
  do await work(round++);
  while (existsSync(process.env.WHILE_EXISTS ?? ''));
  return round;
}

// A client whose own member is killed sends commands again that may have taken effect.
export const reconnects = 'RECONNECTS' in process.env;
