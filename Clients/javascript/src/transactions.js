// Checks the field names and types of a transaction. The server checks its values, limits and required fields.
import { checkInteger, checkOptions, checkType } from './arguments.js';

/**
 * A shape lists what a value may be: types, and at most one object with the shapes of its fields.
 * @typedef {any[]} Shape
 */

/** @param {string[]} names @param {Shape} shape */
const fieldsOf = (names, shape) => Object.fromEntries(names.map(name => [name, shape]));

const RELATIONS = ['eq', 'ne', 'gt', 'ge', 'lt', 'le'];
const TEXT = ['string'];
const INTEGER = ['number', 'bigint'];
const BYTES = ['string', { base64: TEXT }];
const RANGE = { prefix: BYTES, start: BYTES, end: BYTES };
const EXPIRY = { ttl: ['string', 'number'], lease: TEXT };

const CONDITION = {
  key: TEXT,
  ...RANGE,
  exists: ['boolean'],
  ...fieldsOf(['revision', 'createdRevision', 'version'], [...INTEGER, fieldsOf(RELATIONS, INTEGER)]),
  value: ['string', ...INTEGER, { base64: TEXT, ...fieldsOf(RELATIONS, [...INTEGER, ...BYTES]) }],
  lease: ['string', { eq: TEXT, ne: TEXT }],
};
const READS = {
  get: [{ key: TEXT }],
  list: [{ prefix: BYTES, limit: INTEGER }],
  count: [RANGE],
};
const OPERATION = {
  ...READS,
  put: [{
    ...fieldsOf(['key', 'keyBase64', 'value', 'base64', 'encoding', 'contentType'], TEXT),
    ...fieldsOf(['revision', 'createdRevision', 'version'], INTEGER),
    ...EXPIRY,
    previous: ['boolean'],
  }],
  add: [{ key: TEXT, by: INTEGER, ...EXPIRY }],
  expire: [{ key: TEXT, ...EXPIRY }],
  delete: [{ key: TEXT, keyBase64: TEXT, prefix: BYTES, partial: ['boolean'], previous: ['boolean'] }],
};

/** @param {import('../types.cjs').Transaction} transaction */
export function checkTransaction(transaction) {
  checkOptions(transaction, 'if', 'then', 'else');
  for (const [part, items = []] of Object.entries(transaction)) {
    const shape = [part === 'if' ? CONDITION : OPERATION];
    for (const [index, item] of items.entries()) checkShape(`/${part}/${index}`, item, shape);
  }
}

/** @param {import('../types.cjs').Transaction} transaction */
export function isReadOnly(transaction) {
  return [...transaction.then ?? [], ...transaction.else ?? []].flatMap(Object.keys).every(name => name in READS);
}

/** @param {string} path @param {any} value @param {Shape} shape */
function checkShape(path, value, shape) {
  checkType(path, value, ...shape.map(each => typeof each === 'object' ? 'Object' : each));
  if (typeof value === 'number' && shape.includes('bigint')) checkInteger(path, value);
  if (typeof value !== 'object') return;
  const fields = shape.find(each => typeof each === 'object');
  for (const [name, member] of Object.entries(value)) {
    if (!Object.hasOwn(fields, name)) {
      throw new TypeError(`unknown field ${path}/${name}: expected ${Object.keys(fields).join(', ')}`);
    }
    if (member !== undefined) checkShape(`${path}/${name}`, member, fields[name]);
  }
}
