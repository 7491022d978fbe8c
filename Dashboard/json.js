// Finds the first syntax error in JSON (RFC 8259). The messages of browsers differ, and often have no position.
/**
 * Returns null for valid JSON. `at` is an offset in the text, and lines and columns count from 1.
 * @param {string} text
 * @returns {{at: number, line: number, column: number, expected: string} | null}
 */
function findJSONError(text) {
  let at = text[0] === '\uFEFF' ? 1 : 0;
  /** @param {RegExp} pattern a sticky one */
  const skip = pattern => {
    pattern.lastIndex = at;
    if (!pattern.test(text)) return false;
    at = pattern.lastIndex;
    return true;
  };
  /**
   * Skips spaces, and then this sign if it is there.
   * @param {string} sign
   */
  const skipSign = sign => skip(/[ \t\r\n]*/y) && text[at] === sign && ++at > 0;
  /** @param {string} expected */
  const error = expected => {
    const lines = text.slice(0, at).split('\n');
    return { at, line: lines.length, column: lines[lines.length - 1].length + 1, expected };
  };
  const stringError = () => {
    do skip(/[^"\\\0-\x1f]*/y); while (skip(/\\(["\\/bfnrt]|u[0-9a-fA-F]{4})/y));
    return skip(/"/y) ? null : error(text[at] === '\\' ? 'an escape such as \\n or \\\\' : 'a closing double quote');
  };
  const nameError = () => !skipSign('"') ? error('a name in double quotes')
    : stringError() ?? (skipSign(':') ? null : error('a colon'));
  const scalarError = () => skipSign('"') ? stringError()
    : skip(/true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y) ? null : error('a value');

  /**
   * The brackets that are still to close.
   * @type {string[]}
   */
  const closers = [];
  for (;;) {
    const inName = closers.at(-1) === '}' && nameError();
    if (inName) return inName;
    const closer = skipSign('{') ? '}' : skipSign('[') ? ']' : '';
    if (closer && !skipSign(closer)) { closers.push(closer); continue; }
    const inScalar = !closer && scalarError();
    if (inScalar) return inScalar;
    while (skipSign(closers.at(-1) ?? '')) closers.pop();
    if (!closers.length) return at < text.length ? error('the end of the text') : null;
    if (!skipSign(',')) return error(`a comma or ${closers.at(-1)}`);
  }
}
