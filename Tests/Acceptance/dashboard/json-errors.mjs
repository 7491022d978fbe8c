// Fuzzes the dashboard's json.js against JSON.parse, and checks the places that it reports.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const source = readFileSync(new URL('../../../Dashboard/json.js', import.meta.url), 'utf8');
const findJSONError = new Function(`${source}; return findJSONError`)();

for (const [text, line, column] of [
  ['{\n "a": 1,\n}', 3, 1], ['[1\n 2]', 2, 2], ['{"a": "b\n}', 1, 9], ['"\\x"', 1, 2], ['{"a" 1}', 1, 6], ['', 1, 1],
  ['{} {}', 1, 4], ['['.repeat(1e5), 1, 1e5 + 1], [`"${'\\n'.repeat(1e6)}`, 1, 2e6 + 2],
]) {
  const error = findJSONError(text);
  assert.deepEqual([error.line, error.column], [line, column], text.slice(0, 20));
}

let seed = 1, validCount = 0;
const below = limit => (seed = seed * 48271 % 2147483647) % limit;
const samples = ['{"a": [1, -0.5e+3, {}, []],\n "b\\u00e9\\n": {"c": null}}', '[true, false, "x"]', '10', ' "" '];
const signs = ['', ...'{}[],:"\\/ \n\t\r\f\u00a0\0-+.eEu019a\ud800'];
for (let round = 0; round < 30000; round++) {
  let text = samples[below(samples.length)], isValid = true;
  for (let edits = below(3); edits >= 0; edits--) {
    const at = below(text.length + 1);
    text = text.slice(0, at) + signs[below(signs.length)] + text.slice(at + below(3));
  }
  try { JSON.parse(text); validCount++; } catch { isValid = false; }
  assert.equal(findJSONError(text) === null, isValid, JSON.stringify(text));
}
assert.ok(validCount > 1000);
