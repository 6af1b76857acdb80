/** @import { ArgsAnd, CallOptions, ClientOptions, Functions, LeaseState, LiveQuery, Observer } from './types.js' */
/** @import { Transaction } from './transactions.js' */
/** @import { Message, QueryOptions, Question, Rows, SqlValue, TransactionOptions, Untyped } from './types.js' */
import { checkBlobs, checkStatement } from './arguments.js';
import { CallQueue } from './calls.js';
import { checkTimeout, Cluster } from './cluster.js';
import { Commits } from './commits.js';
import { resultOf, sqlRows } from './declared.js';
import { FlotillaError, isOfToken, signedOut } from './errors.js';
import { headerValue, isBrowser } from './http.js';
import { stringify } from './json.js';
import { KeptLease } from './leases.js';
import { LiveGroup, refusedLiveQuery } from './live.js';
import { Queries } from './queries.js';
import { comparedFields } from './repeatable.js';
import { isOfSession } from './session.js';
import { fitsSocket, openSocket } from './socket.js';
import { openStreams } from './streams.js';
import { Tokens } from './tokens.js';
import { Transacting } from './transactions.js';
import { isObject, typed } from './values.js';

/**
 * A misspelled `requestId`, or an argument in the place of the options, must not pass unnoticed.
 * @param {unknown} options
 * @param {string[]} known
 */
function checkOptions(options, ...known) {
  if (!isObject(options) || !Object.keys(options).every((name) => known.includes(name))) {
    throw new TypeError(`the options are an object with no other fields than ${known.join(', ')}`);
  }
  const { signal } = options;
  if (signal !== undefined && !(isObject(signal) && 'aborted' in signal)) {
    throw new TypeError('`signal` is an AbortSignal, such as controller.signal');
  }
}

/** @param {CallOptions} options */
function requestIdIn({ requestId }) {
  return requestId === undefined || requestId === null ? undefined : headerValue('a request id', requestId);
}

/**
 * @param {keyof Functions} kind
 * @param {string} name
 */
function pathOf(kind, name) {
  if (typeof name !== 'string' || /^\.{0,2}$/.test(name)) throw new TypeError(`"${name}" is no name of a command or query`);
  return `/${kind}/${encodeURIComponent(name)}`;
}

/**
 * @param {string} sql
 * @param {readonly unknown[]} args
 * @returns {Question}
 */
function statementOf(sql, args) {
  checkStatement(sql, args);
  const fields = `"sql":${JSON.stringify(sql)},"args":${stringify(args)}`;
  return { path: '/sql', parameters: {}, body: `{${fields}}`, fields };
}

/**
 * Calls a cluster, and turns to another member when one fails. Commands take effect in the order of their calls.
 * @template {Functions} [F=Untyped]
 */
export class Client {
  #cluster;
  #calls;
  #commits;
  #queries;
  #isSignedOut = false;
  #api;
  /** @type {LiveGroup[]} */
  #groups = [];
  /** @type {Set<KeptLease>} */
  #leases = new Set();
  /** @type {Map<string, { path: string, parameters: Record<string, string>, head: string }>} what all calls of a command share */
  #commands = new Map();

  /**
   * @param {string | readonly string[]} members such as `127.0.0.1:7481` or `https://example.com/db`
   * @param {ClientOptions<F>} [options]
   */
  constructor(members, options = {}) {
    checkOptions(options, 'token', 'api', 'timeoutMs');
    this.#cluster = new Cluster(members, new Tokens(options.token), options.timeoutMs ?? 30_000);
    this.#calls = new CallQueue(this.#cluster);
    this.#commits = new Commits(this.#cluster);
    this.#queries = new Queries(this.#cluster, this.#calls);
    this.#api = options.api;
  }

  /** The newest log entry that this client has seen. After a command, it includes that command. */
  get index() {
    return this.#cluster.index;
  }

  /**
   * Runs a command at most once, and returns its result.
   * @template {keyof F['commands'] & string} Name
   * @param {Name} name
   * @param {ArgsAnd<F['commands'][Name], CallOptions>} rest
   * @returns {Promise<F['commands'][Name]['result']>}
   */
  async call(name, ...rest) {
    const [args = [], options = {}] = rest;
    const body = this.#bodyOf('commands', name, args);
    checkOptions(options, 'requestId', 'timeoutMs', 'signal');
    const requestId = requestIdIn(options);
    const { path, parameters, head } = this.#commands.get(name) ?? this.#describe(name);
    this.#checkUsable();
    const request = { path, parameters, body, requestId, fields: head + body };
    return this.#convert('commands', name, await this.#calls.add(request, options));
  }

  /**
   * Runs a function as a transaction, at most once in effect, and returns its result. The function runs again if what it has
   * read is out of date. With a `requestId`, a call that repeats a successful one returns its result.
   * @template T
   * @template {readonly unknown[]} [Args=[]]
   * @param {(txn: Transaction, ...args: Args) => T | Promise<T>} run
   * @param {TransactionOptions<Args>} [options]
   * @returns {Promise<T>}
   */
  async transact(run, options = {}) {
    if (typeof run !== 'function') throw new TypeError('transact() takes a function, such as async (txn) => { ... }');
    checkOptions(options, 'requestId', 'name', 'args', 'timeoutMs', 'signal');
    const requestId = requestIdIn(options);
    const isRepeatable = requestId !== undefined;
    // An id from OutcomeUnknown belongs to one commit, so the transaction needs no name that it did not have then.
    const compared = (isRepeatable && !isOfSession(requestId)) || options.name !== undefined ? comparedFields(options.name, options.args) : undefined;
    const earlierCalls = this.#calls.ended;
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.#cluster.timeoutMs);
    const transacting = new Transacting({
      read: async (body, limits) => {
        this.#checkUsable();
        const request = { path: '/batch/read', parameters: { with_type: 'true' }, body, fields: `"read":${body},"with_type":true` };
        return (await this.#queries.ask(() => request, limits)).result;
      },
      commit: async (body, id, limits) => {
        this.#checkUsable();
        const request = { path: '/batch/commit', parameters: {}, body, requestId: id, fields: `"commit":${body}` };
        return (await this.#commits.add(request, limits)).result;
      },
    }, { requestId, isRepeatable, compared, timeoutMs, signal: options.signal });
    const args = /** @type {Args} */ (options.args ?? []);
    return transacting.run(async (txn) => {
      await earlierCalls;  // even a transaction without reads takes effect after them
      return run(txn, ...args);
    });
  }

  /**
   * Runs a query once.
   * @template {keyof F['queries'] & string} Name
   * @param {Name} name
   * @param {ArgsAnd<F['queries'][Name], QueryOptions>} rest
   * @returns {Promise<F['queries'][Name]['result']>}
   */
  async query(name, ...rest) {
    const [args = [], options = {}] = rest;
    return this.#convert('queries', name, await this.#read(this.#questionOf(name, args), options));
  }

  /**
   * Runs a read-only statement, with one argument for each `?`.
   * @param {string} statement
   * @param {readonly (SqlValue | boolean)[]} [args]
   * @param {QueryOptions} [options]
   */
  async sql(statement, args = [], options = {}) {
    const question = statementOf(statement, args);
    const timeoutMs = Math.ceil(options.timeoutMs ?? this.#cluster.timeoutMs);
    question.parameters.timeout = `${timeoutMs}ms`;
    question.fields += `,"timeout_ms":${timeoutMs}`;
    return sqlRows((await this.#read(question, options)).result);
  }

  /**
   * Follows the result of a query until it is stopped or refused.
   * @template {keyof F['queries'] & string} Name
   * @param {Name} name
   * @param {F['queries'][Name]['args']} args
   * @param {Observer<F['queries'][Name]['result']>} observer
   * @returns {LiveQuery}
   */
  live(name, args, observer) {
    return this.#follow(this.#questionOf(name, args), (answer) => this.#convert('queries', name, answer), observer);
  }

  /**
   * Follows the result of a statement, as live() does for a query.
   * @param {string} statement
   * @param {readonly (SqlValue | boolean)[]} args
   * @param {Observer<Rows>} observer
   * @returns {LiveQuery}
   */
  liveSql(statement, args, observer) {
    return this.#follow(statementOf(statement, args), ({ result }) => sqlRows(result), observer);
  }

  /**
   * Renews a lease now, and goes on doing so until it is stopped, or this client is closed. Throws if the lease has ended.
   * @param {bigint | number} id
   * @param {(state: LeaseState) => void} [onChange]
   */
  async keepAlive(id, onChange) {
    // Renewals must not wait for other calls, nor hold them up.
    const lease = new KeptLease(BigInt(id), async (name, args, timeoutMs) => {
      this.#checkUsable();
      const request = { path: pathOf('commands', name), parameters: {}, body: stringify(args) };
      return (await this.#commits.add(request, timeoutMs === undefined ? {} : { timeoutMs })).result;
    }, onChange);
    this.#leases.add(lease);
    await lease.begin(() => this.#leases.delete(lease));
    return lease;
  }

  /**
   * Ends the sign-in in the cluster, after the calls that were made before. Queries, live queries and later calls fail with
   * Denied at once. If this throws, the sign-in may still be valid, and you can call it again.
   * @param {Pick<CallOptions, 'timeoutMs' | 'signal'>} [options]
   */
  async signOut(options = {}) {
    checkOptions(options, 'timeoutMs', 'signal');
    this.#cluster.checkOpen();
    this.#isSignedOut = true;
    this.#queries.end(signedOut());
    for (const group of this.#groups) group.end(signedOut());
    for (const lease of this.#leases) lease.stop();
    try {
      await this.#calls.add({ path: '/sign-in', parameters: {}, endsSignIn: true }, options);
    } catch (failure) {
      if (!isOfToken(failure)) throw failure;  // otherwise it has ended already
    }
  }

  /** Stops all live queries, and fails the calls that are under way, unless signOut() waits for them. */
  close() {
    const why = this.#cluster.close();
    if (this.#isSignedOut) void this.#calls.ended.then(() => this.#calls.end(why));
    else this.#calls.end(why);
    this.#commits.end(why);
    this.#queries.end(why);
    for (const group of this.#groups) group.end();
    for (const lease of this.#leases) lease.stop();
  }

  /** @param {string} name */
  #describe(name) {
    const path = pathOf('commands', name);
    const head = `"command":${JSON.stringify(name)},${this.#typeFields('commands', name)},"args":`;
    const described = { path, parameters: this.#parametersOf('commands', name), head };
    if (this.#commands.size < 4096) this.#commands.set(name, described);
    return described;
  }

  #checkUsable() {
    this.#cluster.checkOpen();
    if (this.#isSignedOut) throw signedOut();
  }

  /**
   * @param {keyof Functions} kind
   * @param {string} name
   * @param {unknown} args
   */
  #bodyOf(kind, name, args) {
    if (!Array.isArray(args) && !isObject(args)) throw new TypeError('the arguments are an array such as ["alice", 90], or one object');
    const api = this.#api;
    if (api && Object.hasOwn(api.args[kind], name)) checkBlobs(args, api.args[kind][name], api.named);
    return stringify(args);
  }

  /**
   * Whether the generated types have this function. Otherwise, the member is asked for the type of each result.
   * @param {keyof Functions} kind
   * @param {string} name
   */
  #knows(kind, name) {
    return this.#api !== undefined && Object.hasOwn(this.#api[kind], name);
  }

  /**
   * @param {keyof Functions} kind
   * @param {string} name
   * @returns {Record<string, string>}
   */
  #parametersOf(kind, name) {
    if (!this.#knows(kind, name)) return { with_type: 'true' };
    const signature = this.#signatureOf(kind, name);
    // Proxies limit the length of a URL.
    return signature && encodeURIComponent(signature).length <= 6000 ? { signature } : {};
  }

  /**
   * @param {keyof Functions} kind
   * @param {string} name
   */
  #signatureOf(kind, name) {
    const signatures = this.#api?.signatures[kind];
    return signatures && Object.hasOwn(signatures, name) ? signatures[name] : '';
  }

  /**
   * Returns the fields of a message that tell a member which types the client knows.
   * @param {keyof Functions} kind
   * @param {string} name
   */
  #typeFields(kind, name) {
    const signature = this.#signatureOf(kind, name);
    return signature ? `"signature":${JSON.stringify(signature)}` : `"with_type":${!this.#knows(kind, name)}`;
  }

  /**
   * @param {string} name
   * @param {unknown} args
   * @returns {Question}
   */
  #questionOf(name, args) {
    const body = this.#bodyOf('queries', name, args);
    const fields = `"query":${JSON.stringify(name)},"args":${body},${this.#typeFields('queries', name)}`;
    return { path: pathOf('queries', name), parameters: this.#parametersOf('queries', name), body, fields };
  }

  /**
   * @param {Question} question
   * @param {QueryOptions} options
   */
  #read(question, options) {
    checkOptions(options, 'consistency', 'timeoutMs', 'signal');
    const level = options.consistency ?? 'linearizable';
    if (!['linearizable', 'session', 'local'].includes(level)) throw new TypeError('`consistency` is linearizable, session or local');
    this.#checkUsable();
    return this.#queries.ask(() => {
      const consistency = level === 'session' ? `at_least:${this.index}` : level;
      const fields = `${question.fields},"once":true,"consistency":"${consistency}"`;
      return { ...question, parameters: { ...question.parameters, consistency }, fields };
    }, options);
  }

  /**
   * @param {Question} question
   * @param {(answer: Message) => unknown} convert
   * @param {Observer<unknown>} observer
   */
  #follow(question, convert, observer) {
    this.#cluster.checkOpen();
    if (typeof observer?.onResult !== 'function' || typeof observer.onError !== 'function') {
      throw new TypeError('after its arguments, a live query needs an object with the functions onResult and onError');
    }
    if (!fitsSocket(question.fields)) throw new RangeError('a live query with its arguments may have at most 65500 bytes of JSON');
    // A component may render once more after the sign-out, and an exception there would empty the page.
    if (this.#isSignedOut) return refusedLiveQuery(observer, signedOut());
    const hasSocket = this.#cluster.hasSockets;
    // Six streams would take all connections that a browser has for a member.
    if (isBrowser && !hasSocket) throw new TypeError('in a browser, live queries need the option `token`');
    this.#groups = this.#groups.filter((one) => !one.hasEnded);
    let group = this.#groups.find((one) => one.hasRoom);
    if (!group) this.#groups.push(group = new LiveGroup(this.#cluster, hasSocket ? openSocket : openStreams));
    return group.add(question, convert, observer);
  }

  /**
   * @param {keyof Functions} kind
   * @param {string} name
   * @param {Message} answer
   */
  #convert(kind, name, answer) {
    if (!this.#api || !this.#knows(kind, name)) return resultOf(answer);
    const value = typed(answer.result, this.#api[kind][name], this.#api.named);
    if (value !== undefined) return value;
    const problem = `the result of "${name}" is not of its generated type. Run flotilla-types again`;
    if (kind === 'queries') throw new FlotillaError(problem, 'version_unsupported');
    throw new FlotillaError(`the command has taken effect, but ${problem}`, 'already_applied');
  }
}
