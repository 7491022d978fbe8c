// Plots the samples of the last two minutes.
const plotSecondsMin = 10;
const perSecond = n => `${number(n)}/s`;
const plots = [
  { name: 'Writes', form: perSecond, floor: 5, lines: writeLines },
  {
    name: 'Reads on this node', needs: true, form: perSecond, floor: 5,
    lines: () => [{ name: 'reads', of: p => p.reads }],
  },
  {
    name: 'Latency, 99th percentile', needs: true, form: duration, floor: 1e-3,
    lines: () => [{ name: 'writes', of: p => p.writes99 }, { name: 'reads', of: p => p.reads99 }],
  },
  {
    name: 'Disk sync', needs: true, form: duration, floor: 1e-3,
    lines: () => [{ name: 'median', of: p => p.sync50 }, { name: '99th percentile', of: p => p.sync99 }],
  },
  {
    name: 'Entries committed', instead: true, form: perSecond, floor: 5,
    lines: () => [{ name: 'cluster', of: p => p.commits }],
  },
  { name: 'Lag', form: n => count(n, 'entry', 'entries'), tick: number, floor: 10, lines: lagLines },
  {
    name: 'Round trip to the leader', wanted: () => status.members.length > 1, form: duration, floor: 1e-3,
    lines: () => linesOf(member => member.id !== status.cluster.leader?.id, (p, id) => p.trips[id]),
  },
  {
    name: 'Last leader contact', wanted: () => status.node.role !== 'leader', form: duration, floor: .2,
    lines: () => [{ name: 'ago', of: p => p.contact }],
  },
];
function writeLines() {
  const lines = [{ name: 'cluster', of: p => p.changes }];
  return metricsState === 'here' ? [...lines, { name: 'this node', of: p => p.writes }] : lines;
}
function linesOf(holds, value) {
  const members = status.members.filter(member => !member.self && holds(member)).slice(0, 6);
  return members.map(({ id }) => ({ name: `node ${id}`, of: p => value(p, id) }));
}
function lagLines() {
  const others = linesOf(member => member.lag !== undefined, (p, id) => p.lag[id]);
  return others.length ? others : [{ name: 'not applied yet', of: p => p.unapplied }];
}
/** Rounds up to 1, 2 or 5 times a power of ten. */
function nice(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  return (n <= power * 1.0001 ? 1 : n <= 2 * power ? 2 : n <= 5 * power ? 5 : 10) * power;
}

/** The pointer's place in a plot, from 0 to 1. */
let pointed = null;
for (const plot of plots) {
  plot.legend = make('div', { class: 'legend' });
  plot.svg = draw('svg', { role: 'img' });
  plot.box = make('div', { class: 'card plot' }, make('h3', null, plot.name), plot.legend, plot.svg);
  plot.svg.addEventListener('pointermove', event => {
    const left = innerWidth <= 720 ? 1 : 46;
    pointed = Math.min(1, Math.max(0, (event.offsetX - left) / (plot.svg.clientWidth - left - 8)));
    showPlots();
  });
  plot.svg.addEventListener('pointerleave', () => { pointed = null; showPlots(); });
  $('plots').append(plot.box);
}

function showPlots() {
  if (!status || !samples.length || !$('activity').open) return;
  const hasMetrics = ['here', 'unknown'].includes(metricsState);
  const note = `/metrics returns ${metricsState}, so reads, latencies and sync times are missing.`;
  setText($('metrics-note'), hasMetrics ? '' : note);
  $('metrics-note').hidden = hasMetrics;
  // The samples begin when the page opens, so the time axis grows with them.
  const end = samples.at(-1).at;
  const start = end - Math.min(historySeconds * 1000, Math.max(plotSecondsMin * 1000, end - samples[0].at));
  const distance = p => Math.abs(p.at - start - pointed * (end - start));
  const picked = pointed === null ? null : samples.reduce((best, p) => distance(p) < distance(best) ? p : best);
  for (const plot of plots) {
    plot.box.hidden = (plot.needs && !hasMetrics) || (plot.instead && hasMetrics) || (plot.wanted && !plot.wanted());
    if (!plot.box.hidden) showPlot(plot, start, end, picked);
  }
}
function showPlot(plot, start, end, picked) {
  // On a phone, plots are narrow, and have the scale inside.
  const narrow = innerWidth <= 720, width = plot.svg.clientWidth || 300, height = narrow ? 84 : 120;
  const left = narrow ? 1 : 46, right = width - (narrow ? 3 : 8), top = narrow ? 14 : 8, bottom = height - 18;
  const lines = plot.lines(), shown = samples.filter(p => p.at >= start);
  const all = lines.flatMap(line => shown.map(line.of)).filter(v => v != null);
  const high = nice(Math.max(plot.floor, ...all));
  const frame = {
    narrow, left, right, top, bottom, height, high, span: elapsed(start, end),
    x: at => left + (at - start) / (end - start) * (right - left), y: v => bottom - v / high * (bottom - top),
  };
  const parts = drawScale(plot, frame, picked);
  lines.forEach((line, place) => parts.push(...drawLine(line, place, lines.length, shown, frame, picked)));
  if (picked) {
    const line = `M${frame.x(picked.at)} ${top}V${bottom}`;
    parts.push(draw('path', { d: line, class: 's-quiet', 'stroke-dasharray': '2 3' }));
  }
  if (!all.length) {
    const middle = { x: (left + right) / 2, y: (top + bottom) / 2 - 4, class: 'f-quiet', 'text-anchor': 'middle' };
    parts.push(draw('text', middle, 'no data yet'));
  }
  plot.svg.replaceChildren(...parts);
  showLegend(plot, lines, picked || shown.at(-1), high);
}
function drawScale(plot, { narrow, left, right, height, high, span, y }, picked) {
  const parts = [];
  for (const part of [0, .5, 1]) {
    const at = Math.round(y(high * part)) + .5, text = part ? (plot.tick || plot.form)(high * part) : '0';
    parts.push(draw('path', { d: `M${left} ${at}H${right}`, class: 's-line' }));
    if (!narrow) parts.push(draw('text', { x: left - 6, y: at + 4, class: 'end f-quiet' }, text));
    else if (part === 1) parts.push(draw('text', { x: left, y: at - 3, class: 'f-quiet' }, text));
  }
  const time = picked ? new Date(picked.at).toLocaleTimeString() : 'now';
  parts.push(draw('text', { x: left, y: height - 3, class: 'f-quiet' }, `${span} ago`));
  parts.push(draw('text', { x: right, y: height - 3, class: 'end f-quiet' }, time));
  return parts;
}
/** Draws a line with a gap where values are missing. */
function drawLine(line, place, lineCount, shown, { x, y, bottom }, picked) {
  const runs = [], parts = [];
  let last = null;
  for (const p of shown) {
    const v = line.of(p);
    if (v == null) { last = null; continue; }
    if (!last || p.at - last.at > 4000) runs.push([]);
    runs.at(-1).push([x(p.at).toFixed(1), y(v).toFixed(1)]);
    last = p;
  }
  for (const run of runs) {
    const path = 'M' + run.map(at => at.join(' ')).join('L');
    if (run.length === 1) {
      parts.push(draw('circle', { cx: run[0][0], cy: run[0][1], r: 1.6, class: `dot c${place}` }));
    } else if (place === 0 && lineCount < 3) {
      parts.push(draw('path', { d: `${path}L${run.at(-1)[0]} ${bottom}L${run[0][0]} ${bottom}Z`, class: 'area c0' }));
    }
    parts.push(draw('path', { d: path, class: `stroke c${place}` }));
  }
  if (picked && line.of(picked) != null) {
    parts.push(draw('circle', { cx: x(picked.at), cy: y(line.of(picked)), r: 3, class: `dot c${place}` }));
  }
  return parts;
}
function showLegend(plot, lines, point, high) {
  const values = lines.map(line => {
    const v = point ? line.of(point) : null;
    return v == null ? '' : plot.form(v);
  });
  const all = lines.map((line, place) => `${line.name}: ${values[place] || 'no data'}`).join('; ');
  plot.svg.setAttribute('aria-label', `${plot.name}. ${all}. The axis ends at ${plot.form(high)}.`);
  while (plot.legend.children.length > lines.length) plot.legend.lastChild.remove();
  lines.forEach((line, place) => {
    const item = plot.legend.children[place]
      || plot.legend.appendChild(make('span', null, make('i'), make('b'), make('span', { class: 'quiet' })));
    item.className = `c${place}`;
    setText(item.children[1], values[place]);
    setText(item.children[2], ` ${line.name}`);
  });
}
$('activity').addEventListener('toggle', showPlots);
addEventListener('resize', () => status && show());
