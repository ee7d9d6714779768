/** Renders the report of `doctor -o html`. */
import type { Diagnosis } from '../../pure/diagnose.ts';
import { listDisplaySections } from '../../pure/report/sections.ts';
import { listProblemChecks } from './check-lists.ts';
import { renderPage, renderSection } from './layout.ts';
import { renderAdviceHtml, renderNote } from './prose.ts';

export function renderDoctorPage(diagnosis: Diagnosis): string {
  const { site, takenAt, nextStep } = diagnosis;
  const checks = listDisplaySections(diagnosis).flatMap((section) => section.checks);
  const time = takenAt.replace(/T(\d\d:\d\d:\d\d)(\.\d+)?Z$/, ' $1 UTC');
  return renderPage({
    heading: site.name,
    origin: renderNote(`Checked by flannel-bigip doctor at ${time}${describeHost(diagnosis)}.`),
    diagnosis,
    problems: listProblemChecks(checks),
    extraSection:
      nextStep === undefined ? null : renderSection('Next step', renderAdviceHtml(nextStep)),
  });
}

function describeHost({ observed: { host }, localNode }: Diagnosis): string {
  if (host.state !== 'read') return '';
  const address = localNode?.publicIP ? ` (${localNode.publicIP})` : '';
  return ` on ${host.value.hostname}${address}`;
}
