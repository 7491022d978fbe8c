// JSON with exact 64-bit integers. Node.js 18 can neither read nor write them, so they travel as marked strings.
import { randomUUID } from 'node:crypto';
import { checkInteger, checkType } from './arguments.js';

// The marker never leaves this module, so no stored value can imitate it.
const MARKER = randomUUID();
const MARKED_INTEGER = new RegExp(`"${MARKER}(-?\\d+)"`, 'g');
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * An integer that a number cannot hold exactly becomes a bigint.
 * @param {string} text
 */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const marked = text.replace(STRING_OR_NUMBER, token => {
    const isLarge = /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `"${MARKER}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) => {
    const isMarked = typeof value === 'string' && value.startsWith(MARKER);
    return isMarked ? BigInt(value.slice(MARKER.length)) : value;
  });
}

/**
 * Accepts bigints, and refuses values that JSON would silently change.
 * @param {unknown} document
 */
export function stringify(document) {
  const marked = JSON.stringify(document, function (name, value) {
    // A Buffer has already been converted by its `toJSON`.
    if (ArrayBuffer.isView(this[name])) throw new TypeError('JSON cannot contain bytes: encode them as base64');
    checkType('a JSON value', value, 'string', 'number', 'bigint', 'boolean', 'null', 'undefined', 'Object', 'Array');
    if (typeof value === 'number' && !Number.isFinite(value)) throw new TypeError('a JSON number must be finite');
    if (Number.isInteger(value)) checkInteger('a JSON integer', value);
    return typeof value === 'bigint' ? MARKER + value : value;
  });
  return marked.replace(MARKED_INTEGER, '$1');
}
