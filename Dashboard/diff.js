// Compares two entries line by line, and shows their differences.
const diffCellsMax = 4e6, diffLinesMax = 400, diffColumnsMax = 2000, diffContext = 2, diffContextColumns = 80;

/** The numbers of equal elements at the start and at the end of two arrays. */
function commonEnds(old, now) {
  let start = 0, end = 0;
  const most = Math.min(old.length, now.length);
  while (start < most && old[start] === now[start]) start++;
  while (start + end < most && old.at(-1 - end) === now.at(-1 - end)) end++;
  return { start, end };
}
/** The lines of both texts, each after `-`, `+` or a space. Very long changes appear as a replaced block. */
function diffLines(old, now) {
  const { start, end } = commonEnds(old, now);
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
/** A replaced line with its changed words in bold. Long unchanged ends are cut, so that the change stays in sight. */
function withChange(line, other) {
  const [a, b] = [line, other].map(text => text.slice(2).match(/[\p{L}\p{M}\p{N}]{1,32}|[^]/gu) ?? []);
  const { start, end } = commonEnds(a, b), cut = diffContextColumns;
  const [before, changed, after] = [a.slice(0, start), a.slice(start, a.length - end), a.slice(a.length - end)]
    .map(words => words.join(''));
  return [line.slice(0, 2), before.length > cut ? `…${before.slice(-cut)}` : before,
    make(start || end ? 'b' : 'span', null, shortened(changed, diffColumnsMax)), shortened(after, cut)];
}
const shortened = (text, length) => text.length > length ? `${text.slice(0, length)}…` : text;
/** The other line of a pair in which exactly one line replaces another. */
function counterpartOf(lines, place) {
  const first = lines[place][0] === '-' ? place : place - 1;
  const signs = [-1, 0, 1, 2].map(offset => lines[first + offset]?.[0] ?? ' ').join('');
  return signs === ' -+ ' ? lines[first === place ? place + 1 : first] : undefined;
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
    if (rows.length >= diffLinesMax) { rows.push('… additional lines are not shown\n'); break; }
    if (lines.slice(Math.max(0, place - diffContext), place + diffContext + 1).some(isChanged)) {
      const other = counterpartOf(lines, place);
      const parts = other ? withChange(line, other) : [shortened(line, diffColumnsMax)];
      rows.push(make({ '-': 'del', '+': 'ins' }[line[0]] || 'span', null, ...parts));
    } else if (rows.length && rows.at(-1) !== '…\n') { rows.push('…\n'); }
  }
  if (rows.at(-1) === '…\n') rows.pop();
  if (bytes[0] && bytes[1]) {
    if (!rows.length) rows.push(areEqual(...bytes) ? 'The value is the same.\n' : 'The values differ beyond the preview.\n');
    const [old, now] = entries.map(entry => entry.contentType);
    if (old !== now) rows.push(`Content type: ${old} → ${now}`);
  }
  const view = make('pre', { class: 'diff', tabindex: '0', 'aria-label': 'Differences' }, ...rows);
  return masked(entries.find(entry => entry?.key)?.key ?? open?.key ?? '', bytes, view);
}
