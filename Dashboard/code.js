// Adds line numbers, colours and the place of a JSON error to the editor's text box, by a copy of the text behind it.
const codeLinesMax = 1000, codeLengthMax = 50000;

/** Whether the typed value's type, name, beginning or stored value suggest JSON. */
function isMeantAsJSON() {
  const type = $('type').value;
  return !open.isBase64 && (/[/+]json\s*(;|$)/i.test(type) || /\.json$/i.test(open.key ?? $('name').value)
    || (/^\s*(\[\s*)?\{\s*"/.test($('value').value) && !/json/i.test(type))
    || (/^\s*[[{]/.test(open.shown) && !findJSONError(open.shown)));
}
/** The syntax error of the typed value, with a sentence about it. */
function jsonFault() {
  const error = isMeantAsJSON() ? findJSONError($('value').value) : null;
  return error && { ...error, text: `Line ${error.line}, column ${error.column}: expected ${error.expected}.` };
}
function showCode() {
  const text = String($('value').value), fault = text ? jsonFault() : null, isJSON = isMeantAsJSON();
  const all = open.isBase64 || text.length > codeLengthMax ? [] : text.split('\n');
  const lines = all.length > codeLinesMax ? [] : all;
  const contents = isJSON ? lines.map(coloredLine) : isMeantAsYAML() ? coloredYAML(lines) : lines.map(line => [line]);
  const rows = contents.map((parts, place) =>
    make('div', place + 1 === fault?.line ? { class: 'is-invalid' } : null, ...parts));
  $('code-lines').replaceChildren(...rows);
  $('code').classList.toggle('has-lines', rows.length > 0);
  $('value').setAttribute('aria-invalid', String(!!fault));
  setText($('json-fault'), fault ? `Not valid JSON. ${fault.text}` : '');
}
/**
 * Colours a line that may be incomplete.
 * @param {string} line
 */
const coloredLine = line => colored([...line.matchAll(/(\s*)("[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{},:]|[^\s"[\]{},:]+|$)/g)]
  .map(([, space, token]) => ({ space, token })));
function goToFault() {
  showView(false);
  const at = jsonFault()?.at ?? 0;
  $('value').setSelectionRange(at, at);
  $('value').focus();
  $('code').querySelector('.is-invalid')?.scrollIntoView({ block: 'nearest' });
}
$('json-fault').addEventListener('click', goToFault);
