// The one place where findings become results. It derives the status and the root cause of each, which applications are affected, and the
// verdict.

import type { Advice } from '../../../core/model/advice.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import type { BigIp } from '../../../core/site/site.ts';
import { type Application, addObstructions } from '../../../core/traffic/applications.ts';
import type { Member } from '../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { groupBy } from '../../../util/group-by.ts';
import { withFullStop } from '../../../util/wording.ts';
import { concernsBigip, type Failure, findCause } from './causes/causes.ts';
import { CHECKS, type Check, type CheckStatus, type Effect } from './check.ts';
import type { CheckContext } from './check-context.ts';
import { filterSelectedChecks } from './check-selection.ts';
import { BREAKS_NOTHING, type CheckFinding, type Problem } from './findings.ts';
import type { FixRenderer } from './fixes/render-fix.ts';
import {
  arePoolsKnown,
  collectBrokenNodes,
  createObstructionFinder,
  explainWhyNodesAreUnused,
  explainWhyPathIsUnused,
  type ImpactContext,
} from './impact.ts';
import { reachVerdict, type Verdict } from './verdict/verdict.ts';

export interface Assessment<Text = Advice> {
  /** The selected results, in report order. */
  readonly checks: readonly Check<Text>[];
  /** The pools of this cluster on each BIG-IP that was read, by BIG-IP name. */
  readonly applications: ReadonlyMap<string, readonly Application[]>;
  readonly verdict: Verdict;
}

interface AssessmentInput
  extends ImpactContext,
    Pick<
      CheckContext,
      'isSiteDerived' | 'publications' | 'applications' | 'cisDeployments' | 'cisResources'
    > {
  /** Selects checks and providers, as `--only` does. */
  readonly isSelected: ProviderFilter;
  readonly renderFix: FixRenderer;
}

/** A finding, with the failure that explains it. */
interface Explained {
  readonly finding: CheckFinding;
  readonly cause?: Failure | undefined;
}

const STATUS_ORDER: Record<CheckStatus, number> = { fail: 0, warn: 1, skip: 2, pass: 3 };

/** @param findings must list each failure before the problems that it may explain */
export function assessFindings(
  findings: readonly CheckFinding[],
  input: AssessmentInput,
): Assessment {
  const weighed = findings.map((finding) => weighAgainstTraffic(finding, input));
  const explained = dropDefaults(findRootCauses(weighed, input));
  const problems = explained.flatMap(({ finding }) => (breaksSomething(finding) ? finding : []));

  const applications = new Map(
    [...input.trafficByBigip].map(([name, traffic]) => {
      const finders = problems.map((problem) => createObstructionFinder(problem, traffic, input));
      const isObstructed = (member: Member) => finders.some((finder) => finder(member));
      const modelled = input.applications.get(name) ?? [];
      return [
        name,
        modelled.map((application) => addObstructions(application, isObstructed, traffic)),
      ];
    }),
  );

  const effects = new Map<CheckFinding, Effect | undefined>(
    problems.map((problem) => [problem, findEffect(problem, applications, input)]),
  );
  // A failure loses the traffic that its symptoms lose.
  for (const { finding, cause } of explained) {
    if (cause && effects.get(finding) === 'lost') effects.set(cause.finding, 'lost');
  }

  const results = explained.map((item) => toCheck(item, effects.get(item.finding), input));
  const allChecks = sortForReport(results);
  const checks = filterSelectedChecks(allChecks, input.isSelected);
  return {
    checks,
    applications,
    verdict: reachVerdict({ ...input, checks, allChecks, applications }),
  };
}

function breaksSomething(finding: CheckFinding): finding is Problem {
  return finding.kind === 'problem' && finding.impact.length > 0;
}

/** A problem breaks nothing if no pool uses the path, or if no client needs its nodes. A check whose input was not read cannot pass. */
function weighAgainstTraffic(finding: CheckFinding, input: AssessmentInput): CheckFinding {
  const { id, subjects } = finding;
  const unusedBecause = explainWhyPathIsUnused(finding, input);
  // Without a site file, the user has not asked for an unused path.
  if (unusedBecause !== null && input.isSiteDerived)
    return {
      id,
      subjects,
      kind: 'not-applicable',
      message: `Not needed, because ${unusedBecause}`,
      ...(finding.isDefault && { isDefault: true }),
    };

  if (finding.kind !== 'problem') {
    const isUnverified = input.observed.unread?.includes(id) && !finding.causedBy?.length;
    if (!isUnverified) return finding;

    const message = 'The data that this check needs was not read';
    return { id, subjects, kind: 'skip', message, isDefault: true };
  }

  if (finding.impact.length === 0) return finding;

  const reason = unusedBecause ?? explainWhyNodesAreUnused(finding, input);
  if (reason === null) return finding;
  return {
    ...finding,
    impact: BREAKS_NOTHING,
    message: `${withFullStop(finding.message)} No traffic is lost, because ${reason}.`,
  };
}

/** Links each finding to the failure that explains it, and omits those that a failure supersedes. */
function findRootCauses(findings: readonly CheckFinding[], input: ImpactContext): Explained[] {
  const failures: Failure[] = [];
  const explain = (finding: CheckFinding): Explained[] =>
    findCause(finding, finding.supersededBy, failures)
      ? []
      : [{ finding, cause: findCause(finding, finding.causedBy, failures) }];

  const explainedProblems = new Map<CheckFinding, Explained[]>();
  for (const problem of findings.filter(breaksSomething)) {
    const explained = explain(problem);
    explainedProblems.set(problem, explained);
    if (explained.length === 0 || explained[0]?.cause) continue;
    failures.push({
      finding: problem,
      nodes: collectBrokenNodes(
        problem.impact,
        ['paths', 'missing-paths', 'suspected-paths'],
        input,
      ),
    });
  }
  // The other findings explain nothing themselves, so any failure may be their cause.
  return findings.flatMap((finding) => explainedProblems.get(finding) ?? explain(finding));
}

/** Omits each default pass or skip whose check has found something else about the same subject, or has an earlier default. */
function dropDefaults(items: readonly Explained[]): Explained[] {
  const isDefault = ({ finding }: Explained) => finding.isDefault === true;
  const kept = items.filter((item) => !isDefault(item));
  for (const item of items.filter(isDefault)) {
    const { id, subjects } = item.finding;
    const [subject] = subjects;
    const isAboutSameThing = ({ finding }: Explained) =>
      finding.id === id &&
      !finding.isAside &&
      (subject === undefined || finding.subjects.includes(subject));
    if (!kept.some(isAboutSameThing)) kept.push(item);
  }
  const keptItems = new Set(kept);
  return items.filter((item) => keptItems.has(item));
}

function findEffect(
  problem: Problem,
  applications: Assessment['applications'],
  input: ImpactContext,
): Effect | undefined {
  const kinds = new Set(problem.impact.map(({ what }) => what));
  if (kinds.has('checks')) return undefined;
  if (kinds.size === 1 && kinds.has('later')) return 'later';

  const losesTrafficOn = ({ name }: BigIp) => {
    const traffic = input.trafficByBigip.get(name);
    if (!concernsBigip(problem, name) || traffic?.isActive === false) return false;
    if (traffic === undefined || !arePoolsKnown(name, input.observed))
      return showsLossWithoutPools(problem, traffic);
    if (kinds.has('applications')) return true;

    const isObstructed = createObstructionFinder(problem, traffic, input);
    const missingNodes = collectBrokenNodes(problem.impact, ['missing-paths'], input);
    const isAffected = (member: Member) =>
      isObstructed(member) || missingNodes?.has(member.node ?? '');
    const losingApplications = applications.get(name)?.filter(({ loss }) => loss !== null) ?? [];
    return losingApplications.some(({ members }) =>
      members.some(({ member, losesTraffic }) => losesTraffic && isAffected(member)),
    );
  };
  return input.site.bigips.some(losesTrafficOn) ? 'lost' : 'broken';
}

function showsLossWithoutPools({ id, impact }: Problem, traffic: Traffic | undefined): boolean {
  // A network policy may drop pings to pods whose unread monitors are up.
  if (id === 'bigip-to-pods') return false;
  // The partitions that the account cannot see may hold the missing objects, or pools that need none.
  if (traffic?.device.partitionAccess) return false;
  return impact.some(({ what }) => what === 'paths' || what === 'missing-paths');
}

function toCheck(
  { finding, cause }: Explained,
  effect: Effect | undefined,
  input: AssessmentInput,
): Check<Advice> {
  const { id, kind, subjects, message, rule, expected, found, remediation, advice } = finding;
  if (kind === 'not-applicable')
    return { id, status: 'skip', subjects, message, isNotApplicable: true };

  const problemStatus = breaksSomething(finding) ? 'fail' : 'warn';
  const nodes = breaksSomething(finding)
    ? collectBrokenNodes(
        finding.impact,
        ['paths', 'missing-paths', 'suspected-paths', 'later'],
        input,
      )
    : null;
  const base = {
    id,
    subjects,
    message,
    effect,
    pools: finding.pools,
    isUnpublished: finding.isUnpublished,
    requiresRoot: finding.requiresRoot,
    isAccessMissing: finding.isAccessMissing,
    nodes: nodes?.size ? [...nodes] : undefined,
  };
  const skipOutcome = kind === 'inconclusive' ? kind : undefined;
  const outcome = kind === 'problem' ? problemStatus : skipOutcome;
  if (cause) return { ...base, status: 'skip', because: cause.finding.id, outcome };

  const details = {
    ...base,
    rule,
    expected,
    found,
    ...(remediation ? input.renderFix(id, remediation, advice) : { advice }),
  };
  if (kind === 'problem') return { ...details, status: problemStatus };
  return { ...details, status: kind === 'pass' ? 'pass' : 'skip', outcome };
}

/** Sorts results by check, and then with the most severe status first. A check without a result does not apply to the site. */
function sortForReport(results: readonly Check<Advice>[]): Check<Advice>[] {
  const resultsById = groupBy(results, ({ id }) => id);
  return CHECKS.flatMap(({ id }): Check<Advice>[] => {
    const checkResults = resultsById.get(id);
    if (checkResults)
      return checkResults.toSorted((a, b) => STATUS_ORDER[a.status] - STATUS_ORDER[b.status]);

    const message = 'Not applicable to this site';
    return [{ id, status: 'skip', message, subjects: [], isNotApplicable: true }];
  });
}
