// The types that several modules share. Nothing here exists at run time.
import type { FlotillaError } from './errors.js';

export interface ClientOptions<F extends Functions = Untyped> {
  /**
   * A function is called for the first request, and again whenever a member no longer accepts its last token. It returns null
   * if the user is signed out. A token of another user counts as null.
   */
  token?: string | (() => string | null | Promise<string | null>) | undefined;
  /** What `flotilla-types` has generated for your program. */
  api?: Api<F>;
  /** For each call, with all of its attempts. It begins again whenever an earlier call is answered. Default: 30,000. */
  timeoutMs?: number;
}

export interface CallOptions {
  /** A command takes effect at most once for each id. Default: a new one. */
  requestId?: string;
  /** Includes the wait for earlier calls. */
  timeoutMs?: number;
  /** Ends the wait. The call then throws the signal's reason if it has had no effect, and otherwise OutcomeUnknown. */
  signal?: AbortSignal | undefined;
}

export interface TransactionOptions<Args extends readonly unknown[]> extends CallOptions {
  /** With a `requestId`, both are required. A member refuses a call that has the id of a successful one, but differs in these. */
  name?: string;
  /** The function gets them after the transaction. */
  args?: Args;
}

export interface QueryOptions {
  /** The default is `linearizable`. `session` needs no leader, and sees all that this client has written or seen. */
  consistency?: 'linearizable' | 'session' | 'local';
  /** Includes the wait for earlier calls. */
  timeoutMs?: number;
  /** Stops the query, which then throws the signal's reason. */
  signal?: AbortSignal | undefined;
}

/** Selects the rows with from <= key < to, in the order of their table or of an index. */
export interface RangeOptions {
  /** Only the rows whose key, or key in the index, begins with these parts. */
  key?: unknown;
  index?: string;
  from?: unknown;
  to?: unknown;
  reverse?: boolean;
  limit?: number;
}

export interface Observer<T> {
  /** Gets the current result, and each new one. `index` is the last log entry that it reflects. */
  onResult(value: T, from: { index: number; member: string }): void;
  /** Says why the last result is no longer current. Unless the query has ended, a result follows when the problem has passed. */
  onError(error: FlotillaError): void;
}

/** `uncertain`: no renewal has been confirmed in time, so the lease may be lost. `ended` is final. */
export type LeaseState = 'held' | 'uncertain' | 'ended';

export interface LiveQuery {
  readonly hasEnded: boolean;
  /** No handler runs after this. */
  stop(): void;
}

/** A column of the type "integer" has bigints. */
export type SqlValue = null | number | bigint | string | Uint8Array;
export interface Rows {
  columns: string[];
  /** Such as "integer", "decimal(2)" or "date". */
  types?: string[];
  rows: SqlValue[][];
}

/** Describes a value at run time. */
export type Shape =
  | 'unknown' | 'null' | 'boolean' | 'integer' | 'bigint' | 'float' | 'string' | 'text' | 'blob' | 'time' | 'duration'
  | { names: string[] } | { is: number } | { list: Shape } | { tuple: Shape[] } | { map: Shape }
  | { fields: Record<string, Shape> } | { anyOf: Shape[] } | { named: string } | { patch: Shape };

export interface Signature {
  args: unknown;
  result: unknown;
}
export interface Functions {
  commands: Record<string, Signature>;
  queries: Record<string, Signature>;
}
export type Untyped = Record<keyof Functions, Record<string, { args: object; result: unknown }>>;

/** Has the shapes of all results. */
export interface Api<F extends Functions = Functions> {
  commands: Record<string, Shape>;
  queries: Record<string, Shape>;
  named: Record<string, Shape>;
  /** The shapes of those arguments that may contain a blob. */
  args: Record<keyof Functions, Record<string, Shape>>;
  /** The types from which this was generated. A member compares them with its own before it runs a call. */
  signatures: Record<keyof Functions, Record<string, string>>;
  /** Is never set, and only carries the types. */
  functions?: F;
}

/** The arguments may be left out if there are none. */
export type ArgsAnd<S extends Signature, Options> =
  [] extends S['args'] ? [args?: S['args'], options?: Options] : [args: S['args'], options?: Options];

// The rest is internal.

/** The body of an answer, or a message of /live. */
export interface Message {
  id?: number;
  index?: number;
  result?: unknown;
  type?: string;
  error?: unknown;
  code?: string;
  status?: number;
  name?: string;
  data?: unknown[];
  fields?: Record<string, unknown>;
  ended?: boolean;
  stale?: string;
  patch?: (string | [begin: number, end: number])[];
}

export interface Request {
  path: string;
  parameters: Record<string, string>;
  body?: string;
  /** The id that the caller has chosen. For sending, it becomes a part of the call's turn. */
  requestId?: string | undefined;
  /** The same request as the fields of a message of /live, if it has that form. */
  fields?: string;
  endsSignIn?: boolean;
}

/** A query or statement. Its fields are those that follow it live. */
export interface Question extends Request {
  fields: string;
}

/** Carries live queries to one member. */
export interface Channel {
  start(id: number, question: Question): void;
  stop(id: number): void;
  close(): void;
}
/** `hear` gets undefined if a part of a message has arrived. */
export type OpenChannel =
  (member: string, token: string | undefined, hear: (message: Message | undefined) => void, fail: (why: unknown) => void) => Channel;
