import { adaptRangeFindingToLeases } from '../../../core/leases/site-range.ts';
import {
  type Advice,
  asCommandLine,
  citeCommand,
  renderAdvice,
} from '../../../core/model/advice.ts';
import { checkPublicIpsNearNodes } from '../../../core/plan/bigip/routes/off-link-nodes.ts';
import { checkAzureRouteTable } from '../../../core/plan/nodes/azure-route-table.ts';
import { checkHybridOverlayNodes } from '../../../core/plan/nodes/ovn/hybrid-overlay.ts';
import { checkOvnReturnPath } from '../../../core/plan/nodes/ovn/return-path.ts';
import { checkDocument } from '../../../core/validate/document.ts';
import { formatFileFinding } from '../../../io/output/file-findings.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { detectStyle, escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import type { NewSite } from '../pure/new-site.ts';
import { validateDraft } from '../pure/site-draft.ts';

export const DEFAULT_SITE_FILE_NAME = 'flannel-bigip.yaml';

/**
 * Validates a site file before it is written, and formats the findings. For a valid file, the text
 * also shows a new allocation range, and warns if BIG-IPs will be unable to reach pods, or if the
 * return path is missing.
 *
 * @param displayName the file name shown in the findings
 * @param fileName determines whether the text is parsed as YAML or JSON
 * @param isGenerated true if `init` wrote the whole text, rather than extending a user's file
 */
export function reviewNewSiteFile(
  text: string,
  { draft, observed, etcdLeases, warnings, rangeChanges }: NewSite,
  displayName: string,
  { stderr, env }: Runtime,
  { fileName = displayName, isGenerated = false } = {},
) {
  const { findings, lines, site } = checkDocument(text, fileName, { isGenerated });
  const formatAdvice = (advice: Advice) => formatAdviceForNewFile(advice, displayName);
  const style = { ...detectStyle(stderr, env), formatAdvice };
  const draftSite = site ?? validateDraft(draft).parsedSite;
  const messages = findings
    .map((finding) =>
      draftSite ? adaptRangeFindingToLeases(finding, draftSite, etcdLeases).finding : finding,
    )
    .map((finding) => formatFileFinding(displayName, finding, lines, style));

  if (site) {
    messages.unshift(...rangeChanges.map((line) => wrapLine(line, style, 2)));
    const connectivityFindings = [
      ...checkPublicIpsNearNodes(site, observed),
      ...checkHybridOverlayNodes(site, observed),
      ...checkOvnReturnPath(site, observed),
      ...checkAzureRouteTable(site, observed),
    ];
    for (const finding of connectivityFindings) {
      messages.push(formatFileFinding(null, { ...finding, path: '' }, null, style));
    }
    for (const warning of warnings) {
      messages.push(wrapLine(escapeUnprintable(`warning: ${formatAdvice(warning)}`), style, 2));
    }
  }
  return { isValid: site !== null, text: messages.map((message) => `${message}\n`).join('') };
}

/** Suggests running `diff`, or another command that previews the changes, on a site file that was just written. */
export function suggestDiff(
  file: string,
  runtime: Runtime,
  diff = asCommandLine(citeCommand('diff')),
): void {
  const command = formatAdviceForNewFile(diff, file);
  printNextStep(runtime, 'table', command, 'preview the changes');
}

/** The new file holds the connections, which the user may have corrected at a prompt. Commands therefore repeat no flag but `--file`. */
function formatAdviceForNewFile(advice: Advice, file: string): string {
  const flags = file === DEFAULT_SITE_FILE_NAME ? [] : [formatShellOption('file', file)];
  return renderAdvice(advice, () => flags);
}
