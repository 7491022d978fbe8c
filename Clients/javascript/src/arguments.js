// Checks arguments before anything is sent. Messages never quote a value, because it may be a secret.

/** The types that each option accepts, wherever it appears. */
const OPTION_TYPES = {
  body: ['string', 'Uint8Array', 'null'],
  endpoints: ['string', 'Array'],
  fetch: ['function'],
  headers: ['Object'],
  ifAbsent: ['boolean'],
  ifRevision: ['number'],
  lease: ['string'],
  onError: ['function'],
  pollMs: ['number'],
  query: ['Object'],
  signal: ['AbortSignal'],
  since: ['number', 'string'],
  timeoutMs: ['number'],
  token: ['string', 'null'],
  tokenFile: ['string'],
  ttl: ['string'],
  ttlMs: ['number'],
  value: ['string', 'Uint8Array'],
  waitMs: ['number'],
  if: ['Array'],
  then: ['Array'],
  else: ['Array'],
};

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
    const label = name === 'ttl' ? "ttl (a duration such as '30s')" : name;
    if (value !== undefined) checkType(label, value, ...OPTION_TYPES[name]);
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
 * Copies bytes, so that every attempt sends the same ones.
 * @param {import('../types').Value} value
 */
export function checkedValue(value) {
  checkType('value', value, ...OPTION_TYPES.value);
  return typeof value === 'string' ? value : new Uint8Array(value);
}

/** @param {import('../types').Query} query */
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
