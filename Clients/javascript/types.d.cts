// The public API. The classes in src are checked against these declarations.

export type Value = string | Uint8Array;
export type Query = Record<string, string | number | bigint | boolean>;
export type ErrorHandler = (error: unknown) => void;

export interface ClientOptions {
  /** The URLs of all nodes. The default is RAST_ENDPOINTS. */
  endpoints?: string | string[];
  /** The default is RAST_TOKEN. It takes precedence over `tokenFile`. */
  token?: string;
  /** The default is RAST_TOKEN_FILE. The client picks up a rotated token automatically. */
  tokenFile?: string;
  /** The path of the cluster's CA file, which replaces the CAs of Node.js. The default is RAST_CACERT. */
  cacert?: string;
  /** The path of a client certificate. The default is RAST_CERT. */
  cert?: string;
  /** The path of that certificate's private key, unless its own file contains it. The default is RAST_KEY. */
  key?: string;
  /** The time limit of each call, including its retries. The default is 30 s, and the maximum is 5 minutes. */
  timeoutMs?: number;
  /** Sends the requests instead of `node:http`. It needs its own TLS settings. */
  fetch?: (url: string, init: any) => Promise<any>;
}

export interface Abortable {
  /** Makes the call reject with the signal's reason. An aborted write may still be applied. */
  signal?: AbortSignal;
}

export interface CallOptions extends Abortable {
  /** The time limit of this call, including its retries. It replaces the client's timeout. 0 allows one attempt. */
  timeoutMs?: number;
}

export interface Expiring {
  /** A duration such as `30s`, or a number of seconds. */
  ttl?: string | number;
  /** The same in milliseconds. */
  ttlMs?: number;
}

export interface RequestOptions extends CallOptions {
  body?: Value;
  headers?: Record<string, string>;
  query?: Query;
  /** The length of a long poll. The client's timeout starts after it, but `timeoutMs` includes it. */
  waitMs?: number;
}

export interface DeleteOptions extends CallOptions {
  /** Requires this revision of the key. 0 requires that the key is absent. */
  ifRevision?: number;
}

export interface DeletePrefixOptions extends CallOptions {
  /** Allows a prefix that is not a name with a separator. `tenants/1` also matches `tenants/10/`. */
  partial?: boolean;
}

/**
 * Without a TTL or a lease, the key becomes permanent. `ttl: 'keep'` preserves its expiry, and throws `key_not_found`
 * for an absent key unless `ifAbsent` is set.
 */
export interface PutOptions extends DeleteOptions, Expiring {
  lease?: string;
  ifAbsent?: boolean;
  headers?: Record<string, string>;
  query?: Query;
}

/** The TTL applies only if the counter has no expiry yet. */
export interface AddOptions extends CallOptions, Expiring {}

/** `timeoutMs` limits the first load, and `signal` also closes the view. */
export interface ViewOptions extends CallOptions {
  /** Called when the view becomes stale, and again while it stays so. The default logs a warning. */
  onError?: ErrorHandler;
}

export interface FollowOptions extends Abortable {
  /** After a call, the values may be stale until the next result. The default logs a warning. */
  onError?: ErrorHandler;
}

export interface WatchOptions extends Abortable {
  /** A revision, or the id of an event. By default, the watch starts when the iteration does. */
  since?: number | string;
  /** Called within a few seconds of an outage, and again while it lasts. The default logs a warning. */
  onError?: ErrorHandler;
}

/** If the process dies, the key expires after the TTL, which is 10 s by default. */
export interface RegisterOptions extends CallOptions, Expiring {}

export interface LockOptions extends RegisterOptions {
  /** The value of the lock's key. In an election, it is the leader's address. */
  value?: Value;
  /** How long to wait for the lock. The default is forever, through any outage. 0 tries once. */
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

/** The text values with a prefix, by their full keys. Reading them costs no request. */
export interface View extends ReadonlyMap<string, string> {
  /** The revision of the store that the values reflect. */
  readonly revision: number;
  /** True from a few seconds into an outage until the values are current again, and after `close`. */
  readonly isStale: boolean;
  /** Stops the updates, and keeps the last values. An open view keeps the process running. */
  close(): void;
}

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
  /** The name of the token that made the change. Null without a token, and for an expiry. */
  by: string | null;
}

export type Integer = number | bigint;
/** Text, or any bytes in base64. */
export type Bytes = string | { base64: string };
/** A value that must be equal, or relations that must all hold. */
export type Comparison<Operand> = Operand | { [Relation in 'eq' | 'ne' | 'gt' | 'ge' | 'lt' | 'le']?: Operand };

export interface KeyRange {
  prefix?: Bytes;
  start?: Bytes;
  end?: Bytes;
}

/** A test of one field, for `key` or for every key in a range. */
export interface Condition extends KeyRange {
  key?: string;
  exists?: boolean;
  revision?: Comparison<Integer>;
  createdRevision?: Comparison<Integer>;
  version?: Comparison<Integer>;
  /** Text is compared byte by byte, and a number is compared with a counter. */
  value?: Comparison<Bytes | Integer>;
  lease?: string | { eq?: string, ne?: string };
}

export interface Expiry {
  /** A duration such as `30s`, or a number of seconds. */
  ttl?: string | number;
  lease?: string;
}

/** A listed entry can be written back unchanged, so this accepts all of its fields. */
export interface PutOperation extends Expiry, Partial<Omit<StoredEntry, 'ttl'>> {
  base64?: string;
  previous?: boolean;
}

/** Exactly one of these fields. */
export interface Operation {
  get?: { key: string };
  list?: { prefix: Bytes, limit?: Integer };
  count?: KeyRange;
  put?: PutOperation;
  add?: Expiry & { key: string, by?: Integer };
  expire?: Expiry & { key: string };
  delete?: { key?: string, keyBase64?: string, prefix?: Bytes, partial?: boolean, previous?: boolean };
}

/** Conditions and operations, as in the HTTP API. */
export interface Transaction {
  if?: Condition[];
  then?: Operation[];
  else?: Operation[];
}

export interface Written {
  key: string;
  revision: number;
  createdRevision: number;
  version: number;
}

/** An entry as the HTTP API returns it. */
export interface StoredEntry extends Written {
  value: string;
  /** `utf-8`, or `base64` if the value is not text. */
  encoding: string;
  contentType: string;
  keyBase64?: string;
  lease?: string;
  ttl?: number;
}

/** Only the field with the name of the operation is present. */
export interface OperationResult {
  get: StoredEntry | null;
  list: { count: number, entries: StoredEntry[], more: boolean };
  count: { count: number };
  put: Written & { previous?: StoredEntry | null };
  /** Beyond `Number.MAX_SAFE_INTEGER`, the value is a bigint. */
  add: Written & { value: number };
  expire: Written;
  delete: { deleted: number, previous?: StoredEntry[] };
}

/** For checked results, call `transaction<OperationResult>(…)`. */
export interface TransactionResult<Result = any> {
  succeeded: boolean;
  revision: number;
  /** One result for each operation of the branch that ran. */
  results: Result[];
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

  /** Returns the value as text, or null if the key is absent. It throws if the value is not UTF-8: use `entry`. */
  get(key: string, options?: CallOptions): Promise<string | null>;
  /** Returns the value with its bytes and revision, or null if the key is absent. */
  entry(key: string, options?: CallOptions): Promise<Entry | null>;
  /** Stores a value and returns the key's new revision. A failed condition throws `condition_failed`. */
  put(key: string, value: Value, options?: PutOptions): Promise<number>;
  /** Adds to a 64-bit counter atomically, and returns the sum. Beyond `Number.MAX_SAFE_INTEGER`, that is a bigint. */
  add(key: string, amount?: number, options?: AddOptions): Promise<number>;
  add(key: string, amount?: number | bigint, options?: AddOptions): Promise<number | bigint>;
  /** Gives a key a new TTL, keeps its value, and returns its revision. An absent key throws `key_not_found`. */
  expire(key: string, ttl: string | number, options?: DeleteOptions): Promise<number>;
  /**
   * Replaces a text value, or null for an absent key, with the result of `change`, and returns that result. If another
   * client writes the key meanwhile, `change` is called again. The key keeps its TTL or lease, and its content type.
   */
  update<Result extends Value>(
    key: string, change: (value: string | null) => Result | Promise<Result>, options?: CallOptions,
  ): Promise<Result>;
  /** Deletes a key, and returns whether it existed. */
  delete(key: string, options?: DeleteOptions): Promise<boolean>;
  /** Atomically deletes all keys with a prefix, at most 10,000, and returns their number. */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<number>;
  /** Returns all entries with a prefix, at one revision. */
  list(prefix: string, options?: CallOptions): Promise<Entries>;
  /** Evaluates the conditions, and runs one branch atomically. */
  transaction<Result = any>(transaction: Transaction, options?: CallOptions): Promise<TransactionResult<Result>>;

  /** Loads all text values with a prefix, and keeps them current through any outage. */
  view(prefix: string, options?: ViewOptions): Promise<View>;
  /**
   * Yields all text values with a prefix, now and after changes. Each result is the state at one revision.
   * It retries forever, and throws only if the first read is refused or the signal is aborted. `close` ends it.
   */
  follow(prefix: string, options?: FollowOptions): AsyncGenerator<Map<string, string>, never>;
  /** Yields every change once and in order, through any outage. It throws `compacted` if events are lost. */
  watch(prefix: string, options?: WatchOptions): AsyncGenerator<WatchEvent, never>;

  /**
   * Holds a distributed lock while `work` runs, and then throws `lock_lost` if the lock has not lasted. The key must be
   * `lock/NAME`, which is the lock of `rast lock NAME`, or `election/NAME`.
   */
  lock<Result>(key: string, work: (lock: Lock) => Result | Promise<Result>, options?: LockOptions): Promise<Result>;
  /** Keeps a key present while `work` runs, and re-creates it after any outage. Only the start can be aborted. */
  register<Result>(
    key: string, value: Value, work: () => Result | Promise<Result>, options?: RegisterOptions,
  ): Promise<Result>;

  /** Sends any request of the HTTP API, with failover. The path must be escaped, and may contain a query. */
  request(method: string, path: string, options?: RequestOptions): Promise<RawResponse>;
  /** Like `request`, but encodes the body as JSON and decodes the response. */
  call(method: string, path: string, body?: unknown, options?: Omit<RequestOptions, 'body'>): Promise<any>;

  /**
   * Ends every `follow`, `watch` and view. Running calls, lock waits and later calls fail with `closed`. Held locks and
   * registrations last until their `work` has finished.
   */
  close(): Promise<void>;
}

/** A paused holder does not notice that its lock has expired, so resources must check `fence` or `guard`. */
export interface Lock {
  readonly key: string;
  readonly ttlMs: number;
  /** Keys that are written with this lease are deleted when the lock is released. */
  readonly lease: string;
  /** The fencing token. Each holder has a higher one than all earlier holders. */
  readonly fence: number;
  /** A transaction condition that fails once the lock has expired or was released. */
  readonly guard: { key: string, createdRevision: number };
  /** Whether the lock is certainly held. It becomes true again if the lock has survived an outage. */
  readonly isHeld: boolean;
  /** Aborted with `lock_lost` if the lock is lost or about to expire, and also by `close` and the signal of `lock`. */
  readonly signal: AbortSignal;
  /** Releases the lock before its work is finished. */
  release(): Promise<void>;
}
