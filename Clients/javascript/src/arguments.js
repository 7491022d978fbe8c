// Checks arguments before anything is sent. Messages never quote a value, because it may be a secret.

/** The types that each option accepts, wherever it appears. */
const OPTION_TYPES = {
  body: ['string', 'Uint8Array', 'null'],
  cacert: ['string'],
  cert: ['string'],
  endpoints: ['string', 'Array'],
  fetch: ['function'],
  headers: ['Object'],
  ifAbsent: ['boolean'],
  ifRevision: ['number'],
  key: ['string'],
  lease: ['string'],
  onError: ['function'],
  partial: ['boolean'],
  query: ['Object'],
  signal: ['AbortSignal'],
  since: ['number', 'string'],
  timeoutMs: ['number'],
  token: ['string', 'null'],
  tokenFile: ['string'],
  ttl: ['string', 'number'],
  ttlMs: ['number'],
  value: ['string', 'Uint8Array'],
  waitMs: ['number'],
  if: ['Array'],
  then: ['Array'],
  else: ['Array'],
};

/** @type {Record<string, number>} */
const MS_PER_UNIT = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** @param {string} name @param {unknown} value @param {string[]} types */
export function checkType(name, value, ...types) {
  let type = value === null ? 'null' : typeof value;
  if (type === 'object') type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (!types.includes(type)) throw new TypeError(`${name} must be of type ${types.join(' or ')}, not ${type}`);
  // UTF-8 encoders would silently replace it.
  if (typeof value === 'string' && /\p{Surrogate}/u.test(value)) {
    throw new TypeError(`${name} contains half of a surrogate pair`);
  }
}

/** @param {object} options @param {(keyof typeof OPTION_TYPES)[]} known */
export function checkOptions(options, ...known) {
  checkType('options', options, 'Object');
  for (const [given, value] of Object.entries(options)) {
    const name = known.find(each => each === given);
    if (!name) throw new TypeError(`unknown option '${given}': expected ${known.join(', ')}`);
    if (value !== undefined) checkType(name, value, ...OPTION_TYPES[name]);
    if (typeof value === 'number') checkRange(name, value, 0, Infinity);
  }
}

/** @param {string} name @param {number} value @param {number} minimum @param {number} maximum */
export function checkRange(name, value, minimum, maximum) {
  const isInRange = value >= minimum && value <= maximum;
  if (!isInRange) throw new RangeError(`${name} must be between ${minimum} and ${maximum}`);
}

/** @param {string} name @param {number | bigint} value */
export function checkInteger(name, value) {
  if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) {
    throw new TypeError(`${name} must be a safe integer or a bigint`);
  }
}

/** @param {string} name @param {string} text */
export function checkNotEmpty(name, text) {
  checkType(name, text, 'string');
  if (!text) throw new TypeError(`${name} must not be empty`);
}

/**
 * Other keys are refused and not completed, because processes that disagree about a lock's key would both hold it.
 * @param {string} key
 */
export function checkLockKey(key) {
  checkType('key', key, 'string');
  const [, kind, name] = /^(lock|election)\/(.+)$/s.exec(key) ?? [];
  if (!kind) throw new TypeError("a lock's key must be lock/NAME or election/NAME: `rast lock NAME` uses lock/NAME");
  if (/^(lock|election)\//.test(name)) {
    throw new TypeError(`a lock's key must start with lock/ or election/ only once, as in ${JSON.stringify(name)}`);
  }
  // A URL cannot contain these path segments.
  if (name === '.' || name === '..') throw new TypeError(`a lock cannot have the name '${name}'`);
}

/**
 * Returns the TTL as the HTTP API expects it, or undefined if there is none.
 * @param {import('../types.cjs').Expiring} options
 */
export function checkedTtl({ ttl, ttlMs }) {
  if (ttl !== undefined && ttlMs !== undefined) throw new TypeError('ttl and ttlMs cannot be combined');
  if (typeof ttl === 'string') return ttl;
  const ms = ttl === undefined ? ttlMs : 1000 * ttl;
  // Nodes of 0.10.0 accept at most nine digits of milliseconds.
  return ms === undefined ? undefined : `${Math.round(ms) / 1000}s`;
}

/**
 * Returns the TTL of a lock or registration in milliseconds.
 * @param {import('../types.cjs').Expiring} options
 */
export function checkedLeaseMs(options) {
  const [, number, unit = 's'] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(checkedTtl(options) ?? '10s') ?? [];
  if (!number) throw new TypeError("ttl must be a number of seconds, or a duration such as '30s'");
  return Math.round(Number(number) * MS_PER_UNIT[unit]);
}

/**
 * Copies bytes, so that every attempt sends the same ones.
 * @param {import('../types.cjs').Value} value
 */
export function checkedValue(value) {
  checkType('value', value, ...OPTION_TYPES.value);
  return typeof value === 'string' ? value : new Uint8Array(value);
}

/** @param {import('../types.cjs').Query} query */
export function checkedQuery(query = {}) {
  for (const [name, value] of Object.entries(query)) checkType(name, value, 'string', 'number', 'bigint', 'boolean');
  return { ...query };
}

/**
 * Returns a copy with lowercase names.
 * @param {Record<string, string>} headers
 */
export function checkedHeaders(headers = {}) {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => {
    checkType('a header value', value, 'string', 'number');
    if (!/^[\w-]+$/.test(name) || !/^[\t -~]*$/.test(value)) {
      throw new TypeError('a header contains an invalid character');
    }
    return [name.toLowerCase(), value];
  }));
}
