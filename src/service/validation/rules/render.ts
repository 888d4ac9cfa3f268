import { CHECK_OUTCOMES, VALIDATION_CATEGORIES } from "../../../model/validation.ts";
import type { CheckOutcome, CheckResult, ValidationFinding } from "../../../model/validation.ts";
import type { ValidationReport, ValidationSummary } from "../../../model/validation.ts";

/** A report for people: as text, and as one HTML file that loads nothing. */

const OUTCOME_LABELS: Readonly<Record<CheckOutcome, string>> = {
  failed: "failed",
  warning: "warning",
  notChecked: "not checked",
  passed: "passed",
  notApplicable: "not applicable",
};

/** "1 failed, 30 passed". */
export function countsText({ counts }: ValidationSummary): string {
  return CHECK_OUTCOMES.filter((outcome) => counts[outcome] > 0)
    .map((outcome) => `${counts[outcome]} ${outcome === "warning" ? "with warnings" : OUTCOME_LABELS[outcome]}`)
    .join(", ");
}

/** "cluster shop", or the machines. */
export function subjectText({ cluster, machines: hosts }: ValidationSummary): string {
  return cluster === null ? hosts.map(({ name }) => name).join(", ") : `cluster ${cluster}`;
}

function conclusion(report: ValidationReport): string {
  const fresh = report.checks.flatMap(({ findings }) => findings).filter(({ isNew }) => isNew).length;
  const since = `Since report ${report.previous}: ${fresh} new, ${report.resolved.length} resolved.`;
  const took = `Checks: ${countsText(report)}, in ${(report.durationMs / 1_000).toFixed(1)} s.`;
  return report.previous === null ? took : `${took} ${since}`;
}

const capital = (word: string): string => `${word.charAt(0).toUpperCase()}${word.slice(1)}`;
const hostText = ({ name, description }: ValidationSummary["machines"][number]): string =>
  `${name}: ${description ?? "no answer"}`;
const findingText = ({ isNew, text }: ValidationFinding): string => `${isNew ? "New: " : ""}${text}`;
const whereText = ({ machine: host, repair }: ValidationFinding): string =>
  `Next${host === null ? "" : `, on ${host}`}${repair === null ? "" : " (or use --fix)"}:`;
const repairText = ({ machine: host, command, problem }: ValidationReport["repairs"][number]): string =>
  `${host}: ${command}${problem === null ? "" : ` (FAILED: ${problem})`}`;

/** The lists after the checks that are not empty. */
function appendices({ repairs, resolved }: ValidationReport): [title: string, lines: string[]][] {
  const all: [string, string[]][] = [
    ["Repairs", repairs.map(repairText)],
    ["Resolved", resolved.map(({ text }) => text)],
  ];
  return all.filter(([, lines]) => lines.length > 0);
}

const OUTCOME_WIDTH = 16;

function checkLines({ outcome, title, why, findings, unchecked, notes }: CheckResult): string[] {
  const details = [
    ...findings.flatMap((finding) => [findingText(finding), `  ${whereText(finding)} ${finding.command}`]),
    ...(findings.length > 0 ? [`Why it matters: ${why}`] : []),
    ...unchecked.map((text) => (outcome === "notChecked" ? text : `Not checked: ${text}`)),
    ...notes,
  ];
  const word = findings.length > 0 ? OUTCOME_LABELS[outcome].toUpperCase() : OUTCOME_LABELS[outcome];
  return [`${word.padEnd(OUTCOME_WIDTH)}${title}`, ...details.map((line) => `${" ".repeat(OUTCOME_WIDTH + 2)}${line}`)];
}

/** The report for a terminal. */
export function reportText(report: ValidationReport): string {
  const section = (title: string, lines: readonly string[]): string => [title, ...lines].join("\n  ");
  return [
    section(`Validation of ${subjectText(report)}, report ${report.id}`, report.machines.map(hostText)),
    ...VALIDATION_CATEGORIES.map((category) =>
      section(capital(category), report.checks.filter((one) => one.category === category).flatMap(checkLines)),
    ),
    ...appendices(report).map(([title, lines]) => section(title, lines)),
    conclusion(report),
  ].join("\n\n");
}

/** Markup. Only {@link html} makes it, so every other value is escaped. */
interface Markup {
  readonly markup: string;
}

function html(parts: TemplateStringsArray, ...values: readonly (string | readonly Markup[])[]): Markup {
  const written = values.map((value) =>
    typeof value === "string"
      ? value.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
      : value.map(({ markup }) => markup).join("\n"),
  );
  return { markup: String.raw({ raw: parts }, ...written) };
}

const STYLE =
  "body{font:15px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem;color:#1c1c1c}" +
  "table{border-collapse:collapse;width:100%}th,td{border-top:1px solid #ccc;padding:.4rem;vertical-align:top}" +
  "th{width:8rem;text-align:left}p{margin:.3rem 0}code{background:#eee;padding:.1rem .3rem;overflow-wrap:anywhere}" +
  ".failed{color:#b00020}.warning{color:#8a5a00}.passed{color:#1b6e2d}.notChecked,.notApplicable,.note{color:#555}";
const POLICY = "default-src 'none'; style-src 'unsafe-inline'";

function checkRow({ outcome, title, why, findings, unchecked, notes }: CheckResult): Markup {
  const details = [
    ...findings.map((one) => html`<p>${findingText(one)}<br />${whereText(one)} <code>${one.command}</code></p>`),
    ...(findings.length > 0 ? [html`<p>Why it matters: ${why}</p>`] : []),
    ...unchecked.map((text) => html`<p>Not checked: ${text}</p>`),
    ...notes.map((text) => html`<p class="note">${text}</p>`),
  ];
  return html`<tr>
    <th scope="row" class="${outcome}">${OUTCOME_LABELS[outcome]}</th>
    <td><b>${title}</b>${details}</td>
  </tr>`;
}

/** The report as a page without scripts or references to other files. */
export function reportHtml(report: ValidationReport): string {
  const title = `Validation of ${subjectText(report)}`;
  const list = (heading: string, lines: readonly string[]): Markup =>
    html`<h2>${heading}</h2>
      <ul>
        ${lines.map((line) => html`<li>${line}</li>`)}
      </ul>`;
  const sections = [
    list("Machines", report.machines.map(hostText)),
    ...appendices(report).map(([heading, lines]) => list(heading, lines)),
    ...VALIDATION_CATEGORIES.map((category) => {
      const rows = report.checks.filter((one) => one.category === category).map(checkRow);
      return html`<h2>${capital(category)}</h2>
        <table>
          ${rows}
        </table>`;
    }),
  ];
  const style = [{ markup: `<style>${STYLE}</style>` }];
  return html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta http-equiv="Content-Security-Policy" content="${POLICY}" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>${title}</title>
        ${style}
      </head>
      <body>
        <h1>${title}</h1>
        <p>Report ${report.id} (UTC). ${conclusion(report)}</p>
        ${sections}
      </body>
    </html>`.markup;
}
