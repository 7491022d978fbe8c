// Compares two entries line by line, and shows their differences.
const diffCellsMax = 4e6, diffLinesMax = 400, diffColumnsMax = 2000, diffContext = 2;

/** The lines of both texts, each after `-`, `+` or a space. Very long changes appear as a replaced block. */
function diffLines(old, now) {
  let start = 0, end = 0;
  const most = Math.min(old.length, now.length);
  while (start < most && old[start] === now[start]) start++;
  while (start + end < most && old.at(-1 - end) === now.at(-1 - end)) end++;
  const a = old.slice(start, old.length - end), b = now.slice(start, now.length - end), middle = [];
  // common[i * width + j] is the length of the longest common subsequence of a[i…] and b[j…].
  const width = b.length + 1, cells = (a.length + 1) * width;
  const common = cells <= diffCellsMax ? new Uint16Array(cells) : null;
  for (let i = a.length - 1; common && i >= 0; i--) {
    for (let j = b.length - 1, at = i * width + j; j >= 0; j--, at--) {
      common[at] = a[i] === b[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const at = i * width + j;
    if (a[i] === b[j]) { middle.push(`  ${a[i++]}`); j++; continue; }
    const isRemoved = j === b.length || (i < a.length && (!common || common[at + width] >= common[at + 1]));
    middle.push(isRemoved ? `- ${a[i++]}` : `+ ${b[j++]}`);
  }
  const kept = lines => lines.map(line => `  ${line}`);
  return kept(old.slice(0, start)).concat(middle, kept(old.slice(old.length - end)));
}
/** Shows the change between two entries. One without a value stands for an absent key. */
function diffView(...entries) {
  const bytes = entries.map(entry => entry?.value === undefined ? null : bytesOf(entry));
  let texts = bytes.map(each => {
    const { isBase64, isCRLF, shown } = shape(each || new Uint8Array());
    return !each ? null : isBase64 ? dump(each) : isCRLF ? shown.replaceAll('\n', '␍\n') : shown;
  });
  // JSON is compared indented, unless that hides the only difference.
  const pretty = texts.map(text => text && indented(text)).map(tokens => tokens && joined(tokens));
  if (pretty[0] !== pretty[1] && texts.every((text, place) => !text || pretty[place])) texts = pretty;
  const lines = diffLines(...texts.map(text => text?.split('\n') || []));
  const isChanged = line => line[0] !== ' ', rows = [];
  for (const [place, line] of lines.entries()) {
    if (rows.length >= diffLinesMax) { rows.push('… further lines are not shown\n'); break; }
    if (lines.slice(Math.max(0, place - diffContext), place + diffContext + 1).some(isChanged)) {
      const text = line.length > diffColumnsMax ? `${line.slice(0, diffColumnsMax)}…` : line;
      rows.push(make({ '-': 'del', '+': 'ins' }[line[0]] || 'span', null, text));
    } else if (rows.length && rows.at(-1) !== '…\n') { rows.push('…\n'); }
  }
  if (rows.at(-1) === '…\n') rows.pop();
  if (bytes[0] && bytes[1]) {
    if (!rows.length) rows.push(areEqual(...bytes) ? 'The value is the same.\n' : 'Later bytes differ.\n');
    const [old, now] = entries.map(entry => entry.contentType);
    if (old !== now) rows.push(`Content type: ${old} → ${now}`);
  }
  const view = make('pre', { class: 'diff', tabindex: '0', 'aria-label': 'Differences' }, ...rows);
  return masked(entries.find(entry => entry?.key)?.key ?? open?.key ?? '', bytes, view);
}
