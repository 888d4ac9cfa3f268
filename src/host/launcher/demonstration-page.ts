/** The page of the demo's role. Everything is in one answer, because its server is crashed on purpose. */

/**
 * Asks the server 20 times a second. It is a worker, because browsers slow down the timers of a hidden page, and the
 * user is in another tab while crashing a node.
 */
const PROBE = `
onmessage = async ({ data: url }) => {
  for (;;) {
    const options = { cache: "no-store", signal: AbortSignal.timeout(1000) };
    const node = await fetch(url, options).then((answer) => answer.json()).then(({ node }) => node, () => null);
    postMessage({ node, atMs: Date.now() });
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
};`;

/** A span is a time in which one node answered, or none did. A gap lasts from the last answer to the next one. */
const SCRIPT = `
const SHOWN_MS = 60000;
const GAPS_MAX = 10;
const spans = [];
const colors = new Map();
const byId = (id) => document.getElementById(id);
const seconds = ({ fromMs, untilMs }) => ((untilMs - fromMs) / 1000).toFixed(1) + " s";
function colorOf(node) {
  if (node === null) return "var(--gap)";
  if (!colors.has(node)) colors.set(node, "var(--node-" + (colors.size % 4) + ")");
  return colors.get(node);
}
function logGap(before, gap, node) {
  const item = document.createElement("li");
  const what = before.node === node ? node + " answers again" : node + " took over from " + before.node;
  const time = new Date(gap.fromMs).toLocaleTimeString();
  item.textContent = time + ": " + what + ". This page waited " + seconds(gap) + ".";
  byId("none").hidden = true;
  byId("gaps").prepend(item);
  byId("gaps").children[GAPS_MAX]?.remove();
}
function record({ node, atMs }) {
  const last = spans.at(-1);
  if (last?.node === node) return void (last.untilMs = atMs);
  if (last?.node === null) last.untilMs = atMs;
  if (last?.node === null && spans.length > 1) logGap(spans.at(-2), last, node);
  spans.push({ node, fromMs: last?.untilMs ?? atMs, untilMs: atMs });
  while (spans.length > 3 && spans[0].untilMs < atMs - SHOWN_MS) spans.shift();
}
function draw() {
  const last = spans.at(-1);
  byId("node").textContent = last.node ?? "No answer for " + seconds(last);
  byId("node").style.color = colorOf(last.node);
  const percent = (ms) => (100 * ms) / SHOWN_MS + "%";
  byId("chart").replaceChildren(...spans.map((span) => {
    const bar = document.createElement("div");
    const fromMs = Math.max(span.fromMs, last.untilMs - SHOWN_MS);
    bar.className = span.node === null ? "gap" : "answers";
    bar.appendChild(document.createElement("span")).textContent = span.node ?? seconds(span);
    bar.style.background = colorOf(span.node);
    bar.style.right = percent(last.untilMs - span.untilMs);
    bar.style.width = percent(Math.max(0, span.untilMs - fromMs));
    return bar;
  }));
}
const probe = new Worker(URL.createObjectURL(new Blob([${JSON.stringify(PROBE)}])));
probe.onmessage = ({ data }) => (record(data), draw());
probe.postMessage(location.origin);`;

const STYLE = `
:root { color-scheme: light dark; --gap: light-dark(#c62828, #ff8a80); --node-0: light-dark(#1565c0, #82b1ff);
  --node-1: light-dark(#2e7d32, #81c784); --node-2: light-dark(#6a1b9a, #ce93d8);
  --node-3: light-dark(#00695c, #80cbc4); }
body { font: 17px/1.5 system-ui, sans-serif; max-width: 46em; margin: 2em auto; padding: 0 1em; }
h1 { font-size: 1.2em; margin: 0; }
h2 { font-size: 1em; margin: 2em 0 0.5em; }
#node { font-size: clamp(2em, 9vw, 3.5em); font-weight: 700; margin: 0; }
#chart { position: relative; height: 6em; overflow: hidden; border-bottom: 1px solid; }
#chart div { position: absolute; bottom: 0; }
.answers { height: 2.2em; line-height: 2.2em; overflow: hidden; text-align: center; color: Canvas; }
.gap { height: 4.2em; min-width: 3px; }
.gap span { position: absolute; bottom: 100%; right: 0; white-space: nowrap; color: var(--gap); font-weight: 700; }
.axis { display: flex; justify-content: space-between; margin: 0; font-size: 0.85em; }`;

/** @param node that serves it. The name of a node needs no escaping */
export function demonstrationPage(node: string): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Muster demo</title>
<style>${STYLE}</style>
<main>
<h1>The node that answers at this address</h1>
<p id="node">${node}</p>
<p>This page asks its server 20 times a second. Leave it open, and crash the node: choose <b>Crash</b> on the Overview
of the console. Muster then starts the server on another node, and moves the address there.</p>
<h2>The last minute</h2>
<div id="chart" role="img" aria-label="Which node answered when. The gaps are listed below."></div>
<p class="axis"><span>60 s ago</span><span>now</span></p>
<h2>Gaps without an answer</h2>
<p id="none">None so far.</p>
<ul id="gaps" aria-live="polite"></ul>
</main>
<script>${SCRIPT}</script>
</html>
`;
}
