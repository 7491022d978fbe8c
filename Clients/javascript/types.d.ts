// The public API. The classes in src are checked against these declarations.

export type Value = string | Uint8Array;
export type Query = Record<string, string | number | bigint | boolean>;
export type ErrorHandler = (error: unknown) => void;

export interface ClientOptions {
  /** The URLs of all nodes. The default is RAST_ENDPOINTS. */
  endpoints?: string | string[];
  /** The default is RAST_TOKEN. */
  token?: string;
  /** The default is RAST_TOKEN_FILE. The client picks up a rotated token automatically. */
  tokenFile?: string;
  /** How long a call is retried. The default is 30 s. */
  timeoutMs?: number;
  /** Replaces the global `fetch`, for example to present a client certificate. */
  fetch?: (url: string, init: any) => Promise<any>;
}

export interface Abortable {
  /** Makes the call reject with the signal's reason. An aborted write may still be applied. */
  signal?: AbortSignal;
}

export interface RequestOptions extends Abortable {
  body?: Value;
  headers?: Record<string, string>;
  query?: Query;
  /** The length of a long poll. */
  waitMs?: number;
}

export interface DeleteOptions extends Abortable {
  /** Requires this revision of the key. 0 requires that the key is absent. */
  ifRevision?: number;
}

export interface PutOptions extends DeleteOptions {
  /** A duration such as `30s`, or `keep`. */
  ttl?: string;
  lease?: string;
  ifAbsent?: boolean;
  headers?: Record<string, string>;
  query?: Query;
}

export interface AddOptions extends Abortable {
  /** A duration such as `30s`. It applies only if the key is new. */
  ttl?: string;
}

export interface FollowOptions extends Abortable {
  /** A frozen node delays a result by little more than this. The default is 10 s. */
  pollMs?: number;
  /** After a call, the values may be stale until the next result. The default logs a warning. */
  onError?: ErrorHandler;
}

export interface WatchOptions extends Abortable {
  /** A revision, or the id of an event. By default, the watch starts when the iteration does. */
  since?: number | string;
  /** Called during an outage. The default logs a warning. */
  onError?: ErrorHandler;
}

export interface RegisterOptions extends Abortable {
  /** The key expires after this time if the process dies. The default is 10 s. */
  ttlMs?: number;
}

export interface LockOptions extends RegisterOptions {
  /** The value of the lock's key. In an election, it is the leader's address. */
  value?: Value;
  /** How long to wait for the lock. The default is forever, through any outage. */
  timeoutMs?: number;
}

export interface Entry {
  key: string;
  /** The value as text, or null if it is not UTF-8. */
  value: string | null;
  data: Uint8Array;
  /** The revision of this key's last write, as `ifRevision` expects it. */
  revision: number;
  createdRevision: number;
  version: number;
  contentType: string;
  lease: string | null;
  /** The remaining seconds until the key expires. */
  ttl: number | null;
  /** The exact key. Clients of etcd's API can write keys that are not UTF-8. */
  keyData: Uint8Array;
}

/** Entries in key order. Pass `revision` to `watch` as `since` to receive every later change. */
export type Entries = Entry[] & { readonly revision: number };

export interface WatchEvent {
  type: 'put' | 'delete' | 'expire';
  key: string;
  revision: number;
  /** Pass it to `watch` as `since` to resume after this event. */
  id: string;
  /** The new text after a put. */
  value: string | null;
  /** Null unless the event is a put. */
  entry: Entry | null;
}

/** Conditions and operations, as in the HTTP API. */
export interface Transaction {
  if?: object[];
  then?: object[];
  else?: object[];
}

export interface TransactionResult {
  succeeded: boolean;
  revision: number;
  results: any[];
}

export interface RawResponse {
  text: string;
  data: Uint8Array;
  /** The revision of the whole store. */
  revision: number;
}

export class RastError extends Error {
  constructor(code: string, detail: string, mayBeApplied?: boolean);
  /** An error code of the HTTP API or of the client, such as `unreachable`. */
  readonly code: string;
  readonly detail: string;
  /** If true, the write may have taken effect, or may still do so. Otherwise nothing has changed. */
  readonly mayBeApplied: boolean;
}

/** A client with automatic failover. In all results, an integer that a number cannot hold exactly is a bigint. */
export class Rast {
  constructor(options?: ClientOptions);
  endpoints: string[];
  token: string | undefined;
  timeoutMs: number;

  /** Returns the value as text, or null if the key is absent. Use `entry` for a value that is not UTF-8. */
  get(key: string, options?: Abortable): Promise<string | null>;
  /** Returns the value with its bytes and revision, or null if the key is absent. */
  entry(key: string, options?: Abortable): Promise<Entry | null>;
  /** Stores a value and returns the key's new revision. A failed condition throws `condition_failed`. */
  put(key: string, value: Value, options?: PutOptions): Promise<number>;
  /** Adds to a 64-bit counter atomically, and returns the sum. */
  add(key: string, amount?: number | bigint, options?: AddOptions): Promise<number | bigint>;
  /** Deletes a key, and returns whether it existed. */
  delete(key: string, options?: DeleteOptions): Promise<boolean>;
  /** Atomically deletes all keys with a prefix, at most 10,000, and returns their number. */
  deletePrefix(prefix: string, options?: Abortable): Promise<number>;
  /** Returns all entries with a prefix, at one revision. */
  list(prefix: string, options?: Abortable): Promise<Entries>;
  /** Evaluates the conditions, and runs one branch atomically. */
  transaction(transaction: Transaction, options?: Abortable): Promise<TransactionResult>;

  /**
   * Yields all text values with a prefix, now and after changes. Each result is the state at one revision.
   * It retries forever, and throws only if the first read is refused or the signal is aborted.
   */
  follow(prefix: string, options?: FollowOptions): AsyncGenerator<Map<string, string>, never>;
  follow(prefix: string, pollMs?: number, onError?: ErrorHandler): AsyncGenerator<Map<string, string>, never>;
  /** Yields every change once and in order, through any outage. It throws `compacted` if events are lost. */
  watch(prefix: string, options?: WatchOptions): AsyncGenerator<WatchEvent, never>;

  /** Holds a distributed lock while `work` runs. The key `lock/NAME` is the lock of `rast lock NAME`. */
  lock<Result>(key: string, work: (lock: Lock) => Result | Promise<Result>, options?: LockOptions): Promise<Result>;
  /** Keeps a key present while `work` runs, and re-creates it after any outage. `signal` aborts only the start. */
  register<Result>(
    key: string, value: Value, work: () => Result | Promise<Result>, options?: RegisterOptions,
  ): Promise<Result>;

  /** Sends any request of the HTTP API, with failover. The path must be escaped, and may contain a query. */
  request(method: string, path: string, options?: RequestOptions): Promise<RawResponse>;
  /** Like `request`, but encodes the body as JSON and decodes the response. */
  call(method: string, path: string, body?: unknown, options?: Omit<RequestOptions, 'body'>): Promise<any>;
}

/** A paused holder does not notice that its lock has expired, so resources must check `fence` or `guard`. */
export class Lock {
  /** For an application that grants the lease itself. Otherwise use `Rast.lock`. */
  constructor(rast: Rast, key: string, lease: string, ttlMs: number);
  readonly rast: Rast;
  readonly key: string;
  readonly ttlMs: number;
  /** Keys that are written with this lease are deleted when the lock is released. */
  readonly lease: string;
  /** The fencing token. Each holder has a higher one than all earlier holders. */
  readonly fence: number;
  /** A transaction condition that fails once the lock has expired or was released. */
  readonly guard: { key: string, revision: number };
  /** Whether the lock is certainly held. It becomes true again if the lock has survived an outage. */
  readonly isHeld: boolean;
  /** Aborted with `lock_lost` if the lock is lost or about to expire, and also by the signal passed to `lock`. */
  readonly signal: AbortSignal;
  /** Tries once to acquire a lock that was created directly. */
  acquire(value: Value): Promise<boolean>;
  /** Releases the lock before its work is finished. */
  release(): Promise<void>;
}
