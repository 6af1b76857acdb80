/** @import { ArgsAnd, CallOptions, ClientOptions, Functions, LiveQuery, Observer } from './types.js' */
/** @import { QueryOptions, Question, Rows, SqlValue, Untyped } from './types.js' */
import { Cluster } from './cluster.js';
import { FlotillaError } from './errors.js';
import { headerValue, isBrowser } from './http.js';
import { stringify } from './json.js';
import { LiveGroup } from './live.js';
import { newRequestId } from './request_id.js';
import { openSocket } from './socket.js';
import { openStreams } from './streams.js';
import { Tokens } from './tokens.js';
import { checkUnits } from './units.js';
import { isObject, typed, untyped } from './values.js';

const liveBytesMax = 65_500;  // of a message, without its id

/**
 * A misspelled `requestId`, or an argument in the place of the options, must not pass unnoticed.
 * @param {unknown} options
 * @param {string[]} known
 */
function checkOptions(options, ...known) {
  if (isObject(options) && Object.keys(options).every((name) => known.includes(name))) return;
  throw new TypeError(`the options are an object with no other fields than ${known.join(', ')}`);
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
  if (typeof sql !== 'string' || !Array.isArray(args)) throw new TypeError('a statement is a string with an array of arguments');
  // These would arrive as text, and silently match nothing.
  if (args.some((one) => one instanceof Date || (typeof one === 'number' && !Number.isFinite(one)))) {
    throw new TypeError('an argument of a statement cannot be NaN, infinite or a Date. For a time, pass date.toISOString()');
  }
  const fields = `"sql":${JSON.stringify(sql)},"args":${stringify(args)}`;
  return { path: '/sql', parameters: {}, body: `{${fields}}`, fields };
}

/**
 * Calls a cluster over HTTP, and turns to another member when one fails.
 * @template {Functions} [F=Untyped]
 */
export class Client {
  #cluster;
  #api;
  /** @type {Record<string, string>} */
  #style;
  /** @type {LiveGroup[]} */
  #groups = [];

  /**
   * @param {string | readonly string[]} members such as `127.0.0.1:7481` or `https://example.com/db`
   * @param {ClientOptions<F>} [options]
   */
  constructor(members, options = {}) {
    checkOptions(options, 'token', 'api', 'timeoutMs');
    this.#cluster = new Cluster(members, new Tokens(options.token), options.timeoutMs ?? 30_000);
    this.#api = options.api;
    this.#style = options.api?.isReadable ? { readable: 'true' } : {};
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
    checkOptions(options, 'requestId', 'timeoutMs');
    const requestId = headerValue('a request id', options.requestId ?? newRequestId());
    const request = { path: pathOf('commands', name), parameters: { typed: 'true', ...this.#style }, body, requestId };
    return this.#convert('commands', name, await this.#cluster.ask(request, options.timeoutMs));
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
    question.parameters.timeout = `${Math.ceil(options.timeoutMs ?? this.#cluster.timeoutMs)}ms`;
    return /** @type {Rows} */ (untyped(await this.#read(question, options)));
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
    return this.#follow(this.#questionOf(name, args), (json) => this.#convert('queries', name, json), observer);
  }

  /**
   * Follows the result of a statement, as live() does for a query.
   * @param {string} statement
   * @param {readonly (SqlValue | boolean)[]} args
   * @param {Observer<Rows>} observer
   * @returns {LiveQuery}
   */
  liveSql(statement, args, observer) {
    return this.#follow(statementOf(statement, args), untyped, observer);
  }

  /** Stops all live queries, and fails the calls that are under way. */
  close() {
    this.#cluster.close();
    for (const group of this.#groups) group.end();
  }

  /**
   * @param {keyof Functions} kind
   * @param {string} name
   * @param {unknown} args
   */
  #bodyOf(kind, name, args) {
    const list = isObject(args) ? [args] : args;
    if (!Array.isArray(list)) throw new TypeError('the arguments are an array such as ["alice", 90], or one object');
    if (this.#api && Object.hasOwn(this.#api.args[kind], name)) checkUnits(list, this.#api.args[kind][name], this.#api.named);
    return stringify(list);
  }

  /**
   * @param {string} name
   * @param {unknown} args
   * @returns {Question}
   */
  #questionOf(name, args) {
    const body = this.#bodyOf('queries', name, args);
    const fields = `"query":${JSON.stringify(name)},"args":${body},"readable":${'readable' in this.#style}`;
    return { path: pathOf('queries', name), parameters: this.#style, body, fields };
  }

  /**
   * @param {Question} question
   * @param {QueryOptions} options
   */
  #read(question, options) {
    checkOptions(options, 'consistency', 'timeoutMs');
    const levels = { linearizable: 'linearizable', session: `at_least:${this.index}`, local: 'local' };
    const consistency = levels[options.consistency ?? 'linearizable'];
    if (!consistency) throw new TypeError('`consistency` is linearizable, session or local');
    return this.#cluster.ask({ ...question, parameters: { ...question.parameters, consistency } }, options.timeoutMs);
  }

  /**
   * @param {Question} question
   * @param {(json: unknown) => unknown} convert
   * @param {Observer<unknown>} observer
   */
  #follow(question, convert, observer) {
    this.#cluster.checkOpen();
    if (typeof observer?.onResult !== 'function' || typeof observer.onError !== 'function') {
      throw new TypeError('after its arguments, a live query needs an object with the functions onResult and onError');
    }
    if (new TextEncoder().encode(question.fields).length > liveBytesMax) {
      throw new RangeError(`a live query with its arguments may have at most ${liveBytesMax} bytes of JSON`);
    }
    const hasSocket = this.#cluster.tokens.exist && typeof WebSocket === 'function';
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
   * @param {unknown} json
   */
  #convert(kind, name, json) {
    if (!this.#api || !Object.hasOwn(this.#api[kind], name)) return untyped(json);
    const value = typed(json, this.#api[kind][name], this.#api.named);
    if (value !== undefined) return value;
    const problem = `the result of "${name}" is not of its generated type. Run flotilla-types again`;
    if (kind === 'queries') throw new FlotillaError(problem, 'version_unsupported');
    throw new FlotillaError(`the command has taken effect, but ${problem}`, 'already_applied');
  }
}
