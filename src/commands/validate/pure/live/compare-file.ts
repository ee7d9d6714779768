// `validate --live` checks a file as it does offline, but replaces every verdict on an allocation range that was made without the leases.

import { advise } from '../../../../core/model/advice.ts';
import { type FileFinding, fileError } from '../../../../core/model/finding.ts';
import type { CheckedDocument } from '../../../../core/validate/document.ts';
import type { CheckedConfig, LocatedFinding, ValidConfig } from '../../../../core/validate/lint.ts';
import { findConfigStart, type UncheckedPart } from '../../../../core/validate/omitted-checks.ts';
import type { Cluster } from './cluster.ts';
import { compareConfig } from './compare-config.ts';
import { describePass } from './describe-pass.ts';

const NOT_COMPARED = 'This config was not compared with the leases';
const NOTHING_COMPARED = fileError(
  'no-network-config',
  '',
  'No network config in this file could be compared with etcd.',
  'Pass a file with the valid and literal config that is written to this etcd, or omit --live.',
);

/** Replaces the offline findings about a config's range. A config that is not compared keeps them, but gets no range. */
export function reviseFindings(
  offline: FileFinding[],
  config: ValidConfig,
  cluster?: Cluster,
): FileFinding[] {
  const isAboutRange = ({ rule }: FileFinding) => rule === 'range-includes-bigip';
  const otherFindings = offline.filter((finding) => !isAboutRange(finding));
  if (cluster?.usesConfig(config.network) && !config.doubt)
    return [...otherFindings, ...compareConfig(config, cluster)];

  const fix = `${NOT_COMPARED}, so no range is suggested.`;
  const withoutRange = ({ correction: _, ...finding }: FileFinding) => ({ ...finding, fix });
  return [...otherFindings, ...offline.filter(isAboutRange).map(withoutRange)];
}

/** Adds to a file's final result what was compared, and what was not. */
export function completeDocument(document: CheckedDocument, cluster?: Cluster): CheckedDocument {
  const { configs = [], uncheckedParts: offlineParts = [], isStdin } = document;
  const omitted = configs.filter(
    ({ etcdNetwork }) => !etcdNetwork || !cluster?.usesConfig(etcdNetwork),
  );
  const uncheckedParts = [...offlineParts, ...omitted.flatMap(explainOmission)];
  const findings = isStdin ? document.findings : document.findings.map(explainAutomaticFix);
  if (cluster === undefined || omitted.length === configs.length) {
    const error = findings.find(({ rule }) => rule === NOTHING_COMPARED.rule) ?? NOTHING_COMPARED;
    return rejectDocument({ ...document, uncheckedParts }, error);
  }

  // An error about a given subnet may still be dropped, if that subnet is for another network.
  const isValid = findings.every(
    ({ severity, given }) => severity !== 'error' || (given && omitted.length > 0),
  );
  const networks = configs.flatMap(({ etcdNetwork }) => etcdNetwork ?? []);
  const summary = isValid ? describePass(networks.filter(cluster.usesConfig), cluster) : [];
  const notes = [`Compared with ${cluster.etcd.at}.`, ...summary];
  if (findings.some(({ rule }) => rule === 'backend-differs'))
    notes.push('Before you write this file, check its changed backend, which can cut off pods.');
  const prefixes = cluster.uncheckedPrefixes.join(' and ');
  const prefixNote = `This file writes a config under ${prefixes}. The nodes there were not checked.`;
  if (prefixes !== '') notes.push(prefixNote);
  return { ...document, uncheckedParts, findings, notes };
}

/** Ends the findings of a file with the one error that says why nothing was compared. */
export function rejectDocument(document: CheckedDocument, error: FileFinding): CheckedDocument {
  const otherFindings = document.findings.filter(({ rule }) => rule !== error.rule);
  return { ...document, findings: [...otherFindings, error] };
}

function explainAutomaticFix(finding: LocatedFinding): LocatedFinding {
  if (!finding.correction || !('fields' in finding.correction)) return finding;
  const explanation = finding.edits
    ? '--fix can write it to the file.'
    : '--fix cannot write it while a key is misspelled or duplicated, or if it cannot edit this text safely.';
  return { ...finding, fix: advise`${finding.fix ?? ''} ${explanation}` };
}

/** Says why a config was not compared, unless the offline result already lists it as not checked. */
function explainOmission({ source, etcdNetwork, isUnchecked }: CheckedConfig): UncheckedPart[] {
  if (isUnchecked || source.doubt) return [];
  let cause = etcdNetwork ? 'its network does not overlap the one in etcd' : 'it has errors';
  if (source.inKubernetes) cause = 'its flannel stores its leases in Kubernetes';
  return [{ span: findConfigStart(source), reason: `${NOT_COMPARED}, because ${cause}.` }];
}
