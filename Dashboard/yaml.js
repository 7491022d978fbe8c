// Colours YAML line by line, for the editor. It validates nothing, and keeps every character of the text.
/** Indentation and dashes of a list, then optionally a name with its colon, then the rest. */
const yamlLine = /^( *(?:- +)*)(?:("[^"]*"|'[^']*'|[^\s#"'[{][^#]*?)(:(?: +|$)))?(.*)$/s;
/** A scalar, then optionally a comment. A `#` begins a comment only after a space, and never inside quotes. */
const yamlRest = /^((?:"(?:[^"\\]|\\.)*"|'[^']*')?.*?)((?:^| )#.*)?$/s;
const yamlWord = /^(true|false|null|~|[-+]?\d[\d_]*(\.\d*)?([eE][-+]?\d+)?) *$/;

/** Whether the typed value's type or name suggest YAML. */
const isMeantAsYAML = () =>
  /[/+-]yaml\s*(;|$)/i.test($('type').value) || /\.ya?ml$/i.test(open.key ?? $('name').value);
/**
 * The elements and texts of each line.
 * @param {string[]} lines
 */
function coloredYAML(lines) {
  /** @param {string} kind @param {string} text */
  const span = (kind, text) => text && make('span', { class: kind }, text);
  // After `|` or `>`, lines that are indented further than this are plain text.
  let blockIndent = Infinity;
  return lines.map(line => {
    const indent = line.search(/\S/);
    if (indent < 0 || indent > blockIndent) return [span('j-text', line)];
    const [, lead, name = '', colon = '', rest] = yamlLine.exec(line) ?? [];
    const [, scalar, comment = ''] = yamlRest.exec(rest) ?? [];
    const beginsBlock = /^[|>][-+\d]* *$/.test(scalar);
    blockIndent = !beginsBlock ? Infinity : name ? lead.length : indent;
    const isSign = beginsBlock || line === '---';
    const value = isSign ? scalar : span(yamlWord.test(scalar) ? 'j-word' : 'j-text', scalar);
    return [lead, span('j-name', name), colon, value, span('quiet', comment)];
  });
}
