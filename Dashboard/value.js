// Converts values: bytes to text for the text box and back, hex dumps, and indented JSON.
const toBytes = text => new TextEncoder().encode(text);
const fromBase64 = text => Uint8Array.from(atob(text), c => c.charCodeAt(0));
function toBase64(bytes) {
  const parts = [];
  for (let at = 0; at < bytes.length; at += 32768) parts.push(String.fromCharCode(...bytes.subarray(at, at + 32768)));
  return btoa(parts.join(''));
}
const bytesOf = ({ value, encoding }) => encoding === 'base64' ? fromBase64(value) : toBytes(value || '');

/** Converts bytes for the text box, which drops carriage returns: CR LF is restored later. Binary becomes base64. */
function shape(bytes) {
  let value = null;
  try { value = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes); } catch { /* no text */ }
  const isCRLF = value !== null && value.includes('\r') && !/\r(?!\n)|(^|[^\r])\n/.test(value);
  const isBase64 = value === null || (value.includes('\r') && !isCRLF) || /[\0-\x08\x0b\x0c\x0e-\x1f]/.test(value);
  return { isCRLF, isBase64, shown: isBase64 ? toBase64(bytes) : isCRLF ? value.replaceAll('\r\n', '\n') : value };
}
/** A hex dump of the first bytes. */
function dump(bytes) {
  const width = innerWidth <= 720 ? 8 : 16, most = 16 * width, lines = [];
  for (let at = 0; at < Math.min(bytes.length, most); at += width) {
    const row = [...bytes.subarray(at, at + width)];
    const hex = row.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(width * 3 - 1);
    const text = row.map(byte => byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·').join('');
    lines.push(`${at.toString(16).padStart(4, '0')}  ${hex}  ${text}`);
  }
  if (bytes.length > most) lines.push(`… and ${count(bytes.length - most, 'byte')} more`);
  return lines.join('\n');
}

const jsonBytesMax = 1 << 20, jsonDepthMax = 100, jsonSpansMax = 20000;
/**
 * Indents a JSON object or array. Returns its tokens, with the spaces before each; null if it is none.
 * Only spaces between tokens change: digits, escapes and repeated names stay as they are.
 */
function indented(text) {
  const source = text.replace(/^\uFEFF/, '');
  if (source.length > jsonBytesMax || !/^\s*[[{]/.test(source)) return null;
  try { JSON.parse(source); } catch { return null; }
  const tokens = [];
  let depth = 0, last = '';
  for (const [token] of source.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]|[^\s"[\]{},:]+/g)) {
    const isEnd = token === '}' || token === ']', isStart = token === '{' || token === '[';
    if (isEnd) depth--;
    const hasBreak = isEnd ? last !== '{' && last !== '[' : ['{', '[', ','].includes(last);
    tokens.push({ space: hasBreak ? '\n' + '  '.repeat(depth) : last === ':' ? ' ' : '', token });
    if (isStart) depth++;
    if (depth > jsonDepthMax) return null;
    last = token;
  }
  return tokens;
}
const joined = tokens => tokens.map(({ space, token }) => space + token).join('');
/** The tokens as elements with colours. Long texts have none, so that browsers stay fast. */
function colored(tokens) {
  if (tokens.length > jsonSpansMax) return [joined(tokens)];
  return tokens.flatMap(({ space, token }, place) => {
    const isName = token[0] === '"' && tokens[place + 1]?.token === ':';
    const kind = isName ? 'j-name' : token[0] === '"' ? 'j-text' : /^[[\]{},:]$/.test(token) ? '' : 'j-word';
    return kind ? [space, make('span', { class: kind }, token)] : [space + token];
  });
}
