// Optimistic transactions (docs/http.md#transactions).
//
// Invariant: commit n of a transaction is sent only after the log has answered commit n - 1 with a conflict. So at most one of them
// takes effect. If the caller has chosen an id, commit n has the request id ID/n, so that a rerun finds it.
/** @import { CallOptions, RangeOptions, Rows, SqlValue } from './types.js' */
import { checkKey, checkStatement } from './arguments.js';
import { sqlRows, typedRows } from './declared.js';
import { Conflict, FlotillaError, OutcomeUnknown, Rejected, Unavailable } from './errors.js';
import { kindOf, stringify } from './json.js';
import { decodeResult, encodeResult } from './repeatable.js';
import { isObject } from './values.js';
import { onAbort, wait } from './waiting.js';

const conflictsMax = 50;
const unaskedLengthMax = 8192;

/**
 * @typedef {object} Requests
 * @property {(body: string, limits: CallOptions) => Promise<unknown>} read
 * @property {(body: string, requestId: string | undefined, limits: CallOptions) => Promise<unknown>} commit
 */
/** @typedef {{ rows: Parameters<typeof typedRows>[0], basis: string, index: number }} Found */

/**
 * @param {unknown} failure
 * @returns {failure is Rejected}
 */
function isConflict(failure) {
  return failure instanceof Rejected && failure.name === 'transaction_conflict';
}

function timedOut() {
  return new Unavailable('the transaction has not ended within its timeout, and has had no effect', 'timeout');
}

/** @typedef {{ getStore(): Attempt | undefined, run<T>(attempt: Attempt | undefined, work: () => T): T }} Storage */
/** @type {Storage | undefined} */
let storage;

/** Returns what knows the attempt whose function has caused the present code to run. Browsers have no such thing. */
function running() {
  /** @typedef {{ getBuiltinModule?(name: string): { AsyncLocalStorage: new () => Storage } | undefined }} Process */
  const hooks = /** @type {{ process?: Process }} */ (globalThis).process?.getBuiltinModule?.('node:async_hooks');
  return storage ??= hooks ? new hooks.AsyncLocalStorage() : { getStore: () => undefined, run: (_, work) => work() };
}

/**
 * A promise that knows whether anybody has asked for its result.
 * @template T
 * @extends {Promise<T>}
 */
class Read extends Promise {
  isAwaited = false;

  /** @type {Promise<T>['then']} */
  then(fulfilled, rejected) {
    this.isAwaited = true;
    return super.then(fulfilled, rejected);
  }
}

/** One run of a transaction's function. */
class Attempt {
  basis = '';
  /** The log entry that the last read has seen. */
  index = 0;
  /** @type {string[]} as JSON */
  writes = [];
  /**
   * That of a read. The basis lacks what that read has seen, so it counts even if the function has caught it.
   * @type {{ reason: unknown } | undefined}
   */
  failure;
  /**
   * That of a write or a late read. It counts too, because the other writes would otherwise commit alone.
   * @type {{ reason: unknown } | undefined}
   */
  refusal;
  hasEnded = false;
  /** @type {Read<unknown>[]} */
  #given = [];
  #unfinished = 0;
  /** @type {Promise<unknown>} Reads take turns, because each one extends the basis of the last. */
  reads = Promise.resolve();
  #send;

  /** @param {(body: string) => Promise<unknown>} send */
  constructor(send) {
    this.#send = send;
  }

  /** @param {object} fields */
  read(fields) {
    this.#checkRunning();
    if (this.writes.length > 0) {
      const reason = new FlotillaError('a transaction must read before its first write, because it does not see its own writes. ' +
        'Move this read up', 'invalid_argument');
      this.refusal ??= { reason };
      throw reason;
    }
    const rest = stringify(fields).slice(1);
    const found = this.reads.then(async () => {
      if (this.failure) throw this.failure.reason;
      const answer = /** @type {Found} */ (await this.#send(`{"basis":"${this.basis}",${rest}`));
      ({ basis: this.basis, index: this.index } = answer);
      return answer;
    });
    this.reads = found.catch((reason) => { this.failure ??= { reason }; });
    return found;
  }

  /**
   * Returns the result of `work` in a promise that the function must await.
   * @template T
   * @param {() => Promise<T>} work
   * @returns {Promise<T>}
   */
  give(work) {
    ++this.#unfinished;
    /** @type {Read<T>} */
    const read = new Read((resolve) => { resolve(work().finally(() => --this.#unfinished)); });
    read.catch(() => undefined); // a forgotten read must not end the process
    read.isAwaited = false;
    this.#given.push(read);
    return read;
  }

  /** @param {{ table: string, key: unknown, value?: unknown, remove?: true }} fields */
  write(fields) {
    this.#checkRunning();
    try {
      if (Object.values(fields).some((one) => one === undefined || kindOf(one) === 'Promise')) {
        throw new TypeError('a key or a row cannot be undefined or a promise');
      }
      checkKey(fields.key);
      this.writes.push(stringify(fields));
    } catch (reason) {
      this.refusal ??= { reason };
      throw reason;
    }
  }

  /**
   * Throws if the function has returned without doing all that it meant to do.
   * @param {unknown} result
   */
  checkComplete(result) {
    if (kindOf(result).endsWith('Generator')) {
      throw new TypeError('a transaction must end when its function returns, so that cannot be a generator');
    }
    if (this.#unfinished > 0 || this.#given.some((read) => !read.isAwaited)) {
      throw new FlotillaError('the function has returned without the result of one of its reads. Await each read, and each function ' +
        'that reads', 'invalid_argument');
    }
    if (this.refusal) throw this.refusal.reason;
  }

  #checkRunning() {
    if (this.hasEnded) throw new FlotillaError('this transaction has ended. Await all of its work in its function', 'invalid_argument');
  }
}

/** What the function of Client.transact() gets. All of its reads see one state of the database. */
export class Transaction {
  #attempt;

  /** @param {Attempt} attempt */
  constructor(attempt) {
    this.#attempt = attempt;
  }

  /**
   * Returns the row of a key, or undefined. A key of several parts is an array or an object.
   * @template [Row=unknown]
   * @param {string} table
   * @param {unknown} key
   * @returns {Promise<Row | undefined>}
   */
  get(table, key) {
    return this.#attempt.give(async () => /** @type {Row | undefined} */ ((await this.getMany(table, [key]))[0]));
  }

  /**
   * Returns a row or undefined for each key, in one request.
   * @template [Row=unknown]
   * @param {string} table
   * @param {readonly unknown[]} keys
   * @returns {Promise<(Row | undefined)[]>}
   */
  getMany(table, keys) {
    return this.#attempt.give(async () => {
      checkKey(keys);
      return typedRows((await this.#attempt.read({ table, keys })).rows).map((row) => /** @type {Row | undefined} */ (row?.value));
    });
  }

  /**
   * @template [Row=unknown], [Key=unknown]
   * @param {string} table
   * @param {RangeOptions} [range]
   * @returns {Promise<{ key: Key, value: Row }[]>}
   */
  rows(table, range = {}) {
    return this.#attempt.give(async () => {
      if (!isObject(range)) throw new TypeError('a range is an object such as { key, index }');
      for (const name of ['key', 'from', 'to']) if (name in range) checkKey(range[name]);
      return /** @type {{ key: Key, value: Row }[]} */ (typedRows((await this.#attempt.read({ ...range, table })).rows));
    });
  }

  /**
   * Runs a read-only statement on declared tables, with one argument for each `?`.
   * @param {string} statement
   * @param {readonly (SqlValue | boolean)[]} [args]
   * @returns {Promise<Rows>}
   */
  sql(statement, args = []) {
    return this.#attempt.give(async () => {
      checkStatement(statement, args);
      return sqlRows(await this.#attempt.read({ sql: statement, args }));
    });
  }

  /**
   * Stores a row at the commit. Read before the first write, and write each row only once.
   * @param {string} table
   * @param {unknown} key
   * @param {unknown} row
   */
  put(table, key, row) {
    this.#attempt.write({ table, key, value: row });
  }

  /**
   * Removes a row at the commit, if it exists.
   * @param {string} table
   * @param {unknown} key
   */
  remove(table, key) {
    this.#attempt.write({ table, key, remove: true });
  }
}

/** One call of transact(). */
export class Transacting {
  #requests;
  #options;
  #deadline;
  #commits = 0;

  /**
   * @param {Requests} requests
   * @param {object} options
   * @param {string | undefined} options.requestId
   * @param {boolean} options.isRepeatable the caller has chosen the id, and may have used it before
   * @param {string | undefined} options.compared see comparedFields()
   * @param {number} options.timeoutMs
   * @param {AbortSignal | undefined} options.signal
   */
  constructor(requests, options) {
    this.#requests = requests;
    this.#options = options;
    this.#deadline = performance.now() + options.timeoutMs;
  }

  /**
   * @template T
   * @param {(txn: Transaction) => T | Promise<T>} run
   * @returns {Promise<T>}
   */
  async run(run) {
    const { timeoutMs, signal = new AbortController().signal } = this.#options;
    if (running().getStore()?.hasEnded === false) {
      throw new FlotillaError('a transaction cannot begin within another one, because it would commit once for each of that one\'s ' +
        'attempts. Pass the outer `txn` to this function', 'invalid_argument');
    }
    for (let conflicts = 1; ; ++conflicts) {
      signal.throwIfAborted();
      const begun = performance.now();
      const ending = await this.#attempt(run);
      if ('result' in ending) return /** @type {T} */ (ending.result);
      const spentMs = performance.now() - begun;
      const pauseMs = conflicts === 1 ? 0 : Math.random() * Math.min(spentMs * 2 ** Math.min(conflicts - 1, 6), 1000);
      // An attempt that the deadline cuts short would leave its outcome unknown.
      if (conflicts === conflictsMax || performance.now() + pauseMs + 2 * spentMs + timeoutMs / 10 > this.#deadline) {
        throw new Conflict(`the transaction has had no effect, because each of its ${conflicts} attempts conflicted, the last one in ` +
          `${String(ending.conflict.data[0])}. Change rows that many callers share in a command, or keep sums in a total`, 'timeout');
      }
      await wait(pauseMs, signal);
    }
  }

  #limits() {
    const timeoutMs = this.#deadline - performance.now();
    if (timeoutMs <= 0) throw timedOut();
    return { timeoutMs, signal: this.#options.signal };
  }

  /**
   * Returns how the function has ended. It throws if the deadline or the signal comes first, and leaves the function to itself.
   * @param {Promise<unknown>} running
   * @returns {Promise<PromiseSettledResult<unknown>>}
   */
  #awaitInTime(running) {
    const { signal } = this.#options;
    return new Promise((resolve, reject) => {
      // A read that runs out of time has the better message, so it gets a moment to report that.
      const timer = setTimeout(() => reject(timedOut()), this.#deadline - performance.now() + 20);
      const forget = onAbort(signal, () => { clearTimeout(timer); reject(signal?.reason); });
      void Promise.allSettled([running]).then(([ending]) => {
        clearTimeout(timer);
        forget();
        resolve(ending);
      });
    });
  }

  /**
   * @param {(txn: Transaction) => unknown} run
   * @returns {Promise<{ result: unknown } | { conflict: Rejected }>}
   */
  async #attempt(run) {
    // A read may open the socket, whose callbacks must not count as a part of the function.
    const attempt = new Attempt((body) => running().run(undefined, () => this.#requests.read(body, this.#limits())));
    const { isRepeatable } = this.#options;
    const ended = running().run(attempt, async () => {
      const returned = await run(new Transaction(attempt));
      attempt.checkComplete(returned);
      return returned;
    });
    const ending = await this.#awaitInTime(ended).finally(() => { attempt.hasEnded = true; });
    const result = ending.status === 'fulfilled' ? ending.value : undefined;
    let failure = ending.status === 'rejected' ? { reason: ending.reason } : undefined;
    let sent = null;
    try {
      if (!failure) sent = encodeResult(result);
    } catch (reason) {
      // Without the caller's id, only a repetition after OutcomeUnknown needs the result, so it must not block the commit.
      if (isRepeatable) failure = { reason };
    }
    if (!isRepeatable && sent !== null && sent.length > unaskedLengthMax) sent = null;
    await attempt.reads;
    if (attempt.failure) {
      const { reason } = failure = attempt.failure;
      if (isConflict(reason)) return { conflict: reason };
      // After these, a later call with this id may succeed.
      if (!(reason instanceof FlotillaError) || ![400, 422].includes(reason.status)) throw reason;
    }
    if (!failure) {
      if (attempt.writes.length === 0 && !isRepeatable) return { result };
      const committed = await this.#commit(attempt, `"writes":[${attempt.writes.join()}],"result":${JSON.stringify(sent)}`);
      if ('conflict' in committed) return committed;
      return { result: committed.stored === sent ? result : decodeResult(committed.stored) };
    }
    if (!isRepeatable) throw failure.reason;
    // The function may have failed because an earlier call has committed. This then returns that call's result.
    const { reason } = failure;
    const message = String(reason).slice(0, 900).toWellFormed();
    const committed = await this.#commit(attempt, `"error":${stringify(message)}`).catch((error) => {
      throw error instanceof FlotillaError && error.message.endsWith(message) ? reason : error;
    });
    return 'conflict' in committed ? committed : { result: decodeResult(committed.stored) };
  }

  /**
   * @param {Attempt} attempt
   * @param {string} fields
   * @returns {Promise<{ stored: unknown } | { conflict: Rejected }>}
   */
  async #commit(attempt, fields) {
    const { requestId, compared = '"name":"","args":[]' } = this.#options;
    const body = `{"basis":"${attempt.basis}",${compared},${fields}}`;
    for (;;) {
      try {
        return { stored: await this.#requests.commit(body, requestId && `${requestId}/${++this.#commits}`, this.#limits()) };
      } catch (failure) {
        if (failure instanceof OutcomeUnknown && requestId) throw new OutcomeUnknown(requestId, failure.cause);
        if (!isConflict(failure)) throw failure;
        // A conflict from before this attempt's reads is one that the log remembers of an earlier call.
        if (!requestId || Number(failure.data[1]) > attempt.index) return { conflict: failure };
      }
    }
  }
}
