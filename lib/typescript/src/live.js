// Keeps live queries on a member that is current. Each connection begins them with a linearizable read, so no result is older
// than one from the member before.
/** @import { Channel, LiveQuery, Message, Observer, OpenChannel, Question } from './types.js' */
/** @import { Cluster } from './cluster.js' */
import { errorOf, FlotillaError, isOfMember, isOfToken, isSignedOut, reasonOf, Silent, Unavailable } from './errors.js';
import { backoffMs, Patience, wait } from './waiting.js';

const queriesMax = 256;
const silenceMinMs = 5000;  // heartbeats come every two seconds
const silenceMaxMs = 80_000;

/**
 * An exception of the application is reported like that of any event handler, and leaves the other queries alone.
 * @param {() => void} handler
 */
function guarded(handler) {
  try {
    handler();
  } catch (error) {
    queueMicrotask(() => { throw error; });
  }
}

/**
 * Returns a query that ends as one does that a member refuses.
 * @param {Observer<unknown>} observer
 * @param {FlotillaError} why
 * @returns {LiveQuery}
 */
export function refusedLiveQuery(observer, why) {
  const query = { hasEnded: false, stop() { query.hasEnded = true; } };
  queueMicrotask(() => {
    if (query.hasEnded) return;
    query.stop();
    observer.onError(why);
  });
  return query;
}

/** One live query, and what its observer knows. */
class Followed {
  /** @type {Message | undefined} the newest of the present connection */
  answer;
  index = 0;  // of the newest result
  isCurrent = false;
  /** @type {string | undefined} */
  #problem;

  /**
   * @param {Question} question
   * @param {(answer: Message) => unknown} convert
   * @param {Observer<unknown>} observer
   */
  constructor(question, convert, observer) {
    this.question = question;
    this.convert = convert;
    this.observer = observer;
  }

  /** @param {string} member */
  tellAnswer(member) {
    if (!this.answer) return;
    const { error, index = 0 } = this.answer;
    try {
      if (error !== undefined) throw errorOf(this.answer);
      const value = this.convert(this.answer);
      this.isCurrent = true;
      this.#problem = undefined;
      guarded(() => this.observer.onResult(value, { index, member }));
    } catch (failure) {
      if (!(failure instanceof FlotillaError)) throw failure;
      this.tellProblem(failure);
    }
  }

  /** @param {FlotillaError} error */
  tellProblem(error) {
    this.isCurrent = false;
    if (this.#problem !== error.message) guarded(() => this.observer.onError(error));
    this.#problem = error.message;
  }
}

/** The live queries that share a connection. It ends with the last of them. */
export class LiveGroup {
  #cluster;
  #open;
  #member;
  #ending = new AbortController();
  /** @type {Map<number, Followed>} */
  #queries = new Map();
  #lastId = 0;
  /** @type {Channel | undefined} */
  #channel;
  #staleBeats = 0;
  #isRenewed = false;  // and no member has accepted the new token yet
  #patience = new Patience(silenceMaxMs);
  // These count from the last time that all queries were served.
  #failures = 0;
  /** @type {Map<string, string>} */
  #reasons = new Map();

  /**
   * @param {Cluster} cluster
   * @param {OpenChannel} open
   */
  constructor(cluster, open) {
    this.#cluster = cluster;
    this.#open = open;
    this.#member = cluster.preferred;
    void this.#run();
  }

  get hasEnded() {
    return this.#ending.signal.aborted;
  }

  get hasRoom() {
    return this.#queries.size < queriesMax;
  }

  /**
   * @param {Question} question
   * @param {(answer: Message) => unknown} convert
   * @param {Observer<unknown>} observer
   * @returns {LiveQuery}
   */
  add(question, convert, observer) {
    const id = ++this.#lastId;
    const queries = this.#queries.set(id, new Followed(question, convert, observer));
    this.#channel?.start(id, question);
    return { get hasEnded() { return !queries.has(id); }, stop: () => this.#remove(id) };
  }

  /** @param {FlotillaError} [why] */
  end(why) {
    this.#ending.abort();
    for (const id of this.#queries.keys()) this.#remove(id, why);
  }

  /**
   * @param {number} id
   * @param {FlotillaError} [why]
   */
  #remove(id, why) {
    const query = this.#queries.get(id);
    if (!query) return;
    this.#queries.delete(id);
    this.#channel?.stop(id);
    if (why) guarded(() => query.observer.onError(why));
    // A page that replaces its only query keeps the connection.
    queueMicrotask(() => this.#queries.size > 0 || this.end());
  }

  async #run() {
    const { tokens, members, timeoutMs } = this.#cluster;
    while (!this.hasEnded) {
      try {
        const token = await tokens.get(timeoutMs, this.#ending.signal);
        if (!this.hasEnded) await this.#follow(token).catch((failure) => this.#recover(failure, token));
      } catch (cause) {
        if (isSignedOut(cause)) return this.end(cause);
        this.#failures += members.length;
        this.#tellUnavailable(`there is no token: ${reasonOf(cause)}`);
      }
      await wait(backoffMs(Math.min(this.#failures / members.length, 7)), this.#ending.signal);
    }
  }

  /**
   * Rejects when the connection fails.
   * @param {string | undefined} token
   */
  #follow(token) {
    this.#staleBeats = 0;
    return new Promise((_, reject) => {
      /** @type {ReturnType<typeof setTimeout> | undefined} */
      let timer;
      let silentSince = 0;
      /** @param {unknown} why */
      const fail = (why) => {
        if (this.#channel !== channel) return;
        this.#channel = undefined;
        clearTimeout(timer);
        channel.close();
        reject(why);
      };
      const expectMessage = () => {
        clearTimeout(timer);
        silentSince = performance.now();
        timer = setTimeout(() => fail(new Silent('it does not answer in time')), this.#patience.ms(silenceMinMs));
      };
      /** @param {Message | undefined} message */
      const hear = (message) => {
        if (this.#channel !== channel) return;
        if (message?.result !== undefined) this.#patience.hasWaited(performance.now() - silentSince);
        expectMessage();
        try {
          if (message) this.#hear(message);
        } catch (failure) {
          fail(failure);
        }
      };
      const channel = this.#channel = this.#open(this.#member, token, hear, fail);
      this.#ending.signal.onabort = fail;
      expectMessage();
      for (const [id, query] of this.#queries) {
        query.answer = undefined;
        channel.start(id, query.question);
      }
    });
  }

  /**
   * Throws to leave the member.
   * @param {Message} message
   */
  #hear(message) {
    if (message.id === undefined) {
      if (message.error !== undefined) throw errorOf(message);
      return this.#hearHeartbeat(message.stale);
    }
    const query = this.#queries.get(message.id);
    if (!query) return;
    if (message.ended) {
      const refusal = errorOf(message);
      if (isOfMember(refusal) || isOfToken(refusal)) throw refusal;
      return this.#remove(message.id, refusal);
    }
    this.#isRenewed = false;
    const { index = query.index } = message;
    if (index < query.index) throw new Error('its data is older than the last result, so it was restored or is of another cluster');
    this.#cluster.see(query.index = index);
    query.answer = message;
    if (this.#staleBeats === 0) query.tellAnswer(this.#member);
  }

  /** @param {string | undefined} stale */
  #hearHeartbeat(stale) {
    if (stale !== undefined) {
      // An election is usually over by the next heartbeat.
      if (++this.#staleBeats > 1) throw new Error(stale);
      return this.#tellUnavailable(`${this.#member}: ${stale}`);
    }
    if (this.#staleBeats > 0) for (const query of this.#queries.values()) query.tellAnswer(this.#member);
    this.#staleBeats = 0;
    if (![...this.#queries.values()].every((query) => query.answer)) return;
    if (this.#failures > 0) this.#patience.hasSucceeded();
    this.#failures = 0;
    this.#reasons.clear();
  }

  /**
   * @param {unknown} failure
   * @param {string | undefined} token
   */
  #recover(failure, token) {
    if (this.hasEnded) return;
    this.#isRenewed = isOfToken(failure) && this.#cluster.tokens.discard(token) && !this.#isRenewed;
    if (this.#isRenewed) return;
    if (failure instanceof FlotillaError && !isOfMember(failure)) return this.end(failure);
    // A stream of events has a large result in one piece, which looks like silence on a slow network.
    if (failure instanceof Silent) this.#patience.hasExpired(this.#patience.ms(silenceMinMs));
    this.#reasons.set(this.#member, reasonOf(failure));
    this.#member = this.#cluster.leave(this.#member);
    const hasTriedAll = ++this.#failures >= this.#cluster.members.length;
    this.#tellUnavailable([...this.#reasons].map((pair) => pair.join(': ')).join('; '), hasTriedAll);
  }

  /**
   * @param {string} reasons
   * @param {boolean} tellsAll also those that show no result
   */
  #tellUnavailable(reasons, tellsAll = true) {
    const error = new Unavailable(`the live query is waiting for a member (${reasons})`, 'unreachable');
    for (const [id, query] of [...this.#queries]) {
      if (this.#queries.has(id) && (tellsAll || query.isCurrent)) query.tellProblem(error);
    }
  }
}
