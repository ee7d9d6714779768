/** The stylesheet of the HTML pages. All text colours have a contrast ratio of at least 4.5:1 (WCAG 2.1, 1.4.3). */
export const PAGE_CSS = `
:root {
  color-scheme: light dark;
  --ground: #ffffff; --text: #1b1f24; --quiet: #57606a; --line: #d0d7de; --panel: #f6f8fa;
  --pass: #116329; --pass-ground: #dafbe1; --warn: #7a4b00; --warn-ground: #fff3c4;
  --fail: #a40e26; --fail-ground: #ffe3e1; --skip: #57606a; --skip-ground: #f0f2f4;
  --node: #54aeff; --bigip: #8250df; --reservation: #bf8700; --conflict: #cf222e; --free: #c5ccd3;
}
@media (prefers-color-scheme: dark) {
  :root {
    --ground: #0d1117; --text: #e6edf3; --quiet: #9aa4af; --line: #30363d; --panel: #161b22;
    --pass: #6fdd8b; --pass-ground: #12261b; --warn: #f2cc60; --warn-ground: #2b2412;
    --fail: #ff9a93; --fail-ground: #3a1618; --skip: #9aa4af; --skip-ground: #1c2128;
    --node: #388bfd; --bigip: #a371f7; --reservation: #d29922; --conflict: #f85149; --free: #484f58;
  }
}
* { box-sizing: border-box; }
/* The font grows with the window, so that the page can also be read on a wall display. */
html { font-size: clamp(15px, 1.1vw, 48px); }
body { margin: 0 auto; max-width: 92rem; padding: 1.2rem 1.4rem 3rem; background: var(--ground); color: var(--text);
  font: 1rem/1.5 system-ui, -apple-system, "Segoe UI", "Noto Sans", "DejaVu Sans", sans-serif; overflow-wrap: anywhere; }
h1 { font-size: 1.7rem; line-height: 1.2; margin: 0; } h2 { font-size: 1.2rem; margin: 1.3rem 0 .5rem; } h3 { font-size: 1rem; margin: 0; }
p { margin: .3rem 0; } .quiet { color: var(--quiet); } a { color: inherit; }
.pass { color: var(--pass); } .warn, .inconclusive { color: var(--warn); } .fail { color: var(--fail); } .skip { color: var(--skip); }
.verdict { border: 1px solid; border-radius: .5rem; padding: .6rem 1rem; margin: .8rem 0 0; }
.verdict strong { font-size: 1.6rem; line-height: 1.3; } .verdict p { margin: 0; color: var(--text); }
.verdict p + p { margin-top: .3rem; font-size: .87rem; }
.verdict.pass { background: var(--pass-ground); } .verdict.fail { background: var(--fail-ground); }
.verdict.warn { background: var(--warn-ground); }
@media (min-width: 1000px) { .columns { display: grid; grid-template-columns: minmax(0, 2fr) minmax(0, 3fr); gap: 2rem; } }
.news { list-style: none; margin: 0; padding: 0; }
.news li { border-left: .3rem solid var(--line); padding-left: .8rem; margin: 0 0 1.1rem; }
.news li.fail { border-color: var(--fail); } .news li.warn { border-color: var(--warn); }
.news li > :not(h3) { color: var(--text); } .news li > .quiet, .news .id { color: var(--quiet); }
.news h3 + p { font-weight: 600; } .news .quiet, .result { font-size: .9rem; } .news .id { font-weight: 400; margin-left: .4rem; }
.result { display: grid; grid-template-columns: 1.4em minmax(0, 1fr); } .result p { margin: 0; }
dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1rem; margin: .5rem 0; align-items: baseline; }
dt { color: var(--quiet); } dd { margin: 0; }
pre, code, .mono { font-family: ui-monospace, "SF Mono", Menlo, "DejaVu Sans Mono", monospace; font-size: .87rem; }
pre, :not(pre) > code { background: var(--panel); border: 1px solid var(--line); border-radius: .3rem; padding: 0 .25em; }
pre { padding: .5rem .8rem; margin: .4rem 0; white-space: pre-wrap; }
.drawing { border: 1px solid var(--line); border-radius: .5rem; padding: .8rem; background: var(--panel); }
.drawing p, .drawing ul { margin: 0; padding: 0; list-style: none; }
.verified { --state: var(--pass); --state-ground: var(--pass-ground); } .down { --state: var(--fail); --state-ground: var(--fail-ground); }
.routed { --state: var(--text); --state-ground: var(--ground); } .unknown, .not-ready, .idle { --state: var(--skip); --state-ground: var(--skip-ground); }
.degraded { --state: var(--warn); --state-ground: var(--warn-ground); }
.box { border: 1.5px solid var(--state); border-radius: .4rem; padding: .3rem .6rem; background: var(--state-ground); font-size: .87rem; line-height: 1.35; }
.box.down, .box.degraded { border-width: 3px; } .box.routed { border-style: dashed; } .box.unknown, .box.not-ready, .box.idle { border-style: dotted; }
.box .name, .box .details { display: flex; flex-wrap: wrap; gap: 0 1em; }
.box .name { font-size: 1rem; font-weight: 700; justify-content: space-between; } .box b { color: var(--state); }
/* The lines end at the middle of each box: all rows of a column are equally high. */
.site { display: grid; grid-template-columns: 7fr 3fr 5fr; margin-top: .5rem; }
.site > div { display: grid; grid-auto-rows: 1fr; align-items: center; } .site > div > div { padding: .2rem 0; }
.site svg { width: 100%; height: 0; min-height: 100%; }
line { stroke: var(--state); stroke-width: 2; vector-effect: non-scaling-stroke; }
line.down { stroke-width: 5; } line.routed { stroke-dasharray: 8 5; } line.unknown { stroke-dasharray: 2 5; }
line.not-ready, line.idle { stroke-width: 1; stroke-dasharray: 1 7; }
.map { display: grid; grid-template-columns: repeat(64, 1fr); gap: 2px; margin: .6em 0; } .map i { aspect-ratio: 1; }
.map i, .legend i { border-radius: 2px; print-color-adjust: exact; -webkit-print-color-adjust: exact; }
.legend { display: flex; flex-wrap: wrap; gap: 0 1.4em; color: var(--quiet); font-size: .87rem; }
.legend i { display: inline-block; width: .8em; height: .8em; } .legend svg { width: 2.2em; height: .7em; }
.node { background: var(--node); } .bigip { background: var(--bigip); } .reservation { background: var(--reservation); }
.conflict { background: var(--conflict); } .partly { background: var(--node); opacity: .55; } .free { background: var(--free); }
.outside { border: 1px solid var(--line); }
table { border-collapse: collapse; width: 100%; } th { text-align: left; padding: .7rem 0 .2rem; }
td { border-top: 1px solid var(--line); padding: .3rem .8rem .3rem 0; vertical-align: top; } td.id { width: 12rem; }
@media (max-width: 700px) {
  body { padding: 12px 10px 40px; } .drawing { padding: 8px; } .verdict strong { font-size: 1.3rem; }
  .site { grid-template-columns: 6fr 1fr 5fr; } .box { font-size: 12px; padding: .4em .5em; }
  td.id, td.id + td { display: block; width: auto; } td.id { padding-bottom: 0; } td.id + td { border: 0; padding-top: 0; }
  .box b { font-size: 13px; } .map { grid-template-columns: repeat(32, 1fr); }
  .pools thead { display: none; } .pools tr { display: block; border-top: 1px solid var(--line); padding: .3rem 0; }
  .pools td { display: block; border: 0; padding: 0; } .pools td[data-title]::before { content: attr(data-title) ": "; color: var(--quiet); }
}
@media print { body { max-width: none; padding: 0; } .drawing, .news li, tr { break-inside: avoid; } }
`;
