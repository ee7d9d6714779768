// Implements `doctor --bigip`, which needs no site file. It generates one in memory (the derived site) from the cluster and
// the BIG-IPs.

import { type Advice, advise, citeCommand } from '../../core/model/advice.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import { checkDocument } from '../../core/validate/document.ts';
import { resolveEtcdConnection } from '../../engine/connect/etcd-connection.ts';
import type { SiteWithFindings } from '../../engine/connect/site-file.ts';
import { EXCLUDED_PROVIDER } from '../../engine/providers.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { formatShellOption } from '../../util/shell-quote.ts';
import { WIZARD_PROVIDERS } from '../init/connect.ts';
import { renderSiteFile } from '../init/pure/render-site.ts';
import type { WizardProviders } from '../init/wizard/context.ts';
import { createProbeContext } from './connect.ts';
import { discoverCluster } from './discover-cluster.ts';
import { ExistingBigips, requireTrustedCertificates } from './existing-bigips.ts';
import { rejectEtcdFlagsWithoutEtcd } from './mistaken-flags.ts';
import type { DiagnosisFlags } from './options.ts';
import { diagnoseLive } from './probes/collect.ts';
import type { ProbeContext } from './probes/context.ts';
import { canPassLater } from './pure/check.ts';
import type { Derivation } from './pure/derived/derivation.ts';
import { deriveSiteFromLiveState, type ExistingSetup } from './pure/derived/describe-setup.ts';
import type { Diagnosis } from './pure/diagnose.ts';

/** How often `doctor --bigip --wait` regenerates its in-memory site file, in case a tunnel was created or a BIG-IP has started. */
const DERIVATION_INTERVAL_MS = 15_000;

const RETRY_INTERVAL_MS = 1_000;

const SITE_LABEL = 'the derived site';

interface DerivedSite {
  readonly probeContext: ProbeContext;
  readonly derivation: Derivation;
  /** The text of the generated site file, which a support bundle stores. */
  readonly siteText: string;
  /** The password that was used for etcd, which a support bundle must not contain. */
  readonly etcdPassword: string | undefined;
  /** True if a BIG-IP has rejected the credentials, so that retrying could lock the account. */
  readonly isLoginRefused: boolean;
}

/** Derives the site. It retries an unreadable cluster until the deadline. */
type SiteDeriver = (deadline: number) => Promise<DerivedSite>;

/**
 * Generates a site file in memory from the cluster and the BIG-IPs in `--bigip`, and runs the checks of `doctor` with it.
 *
 * @param timeLimitMs how long to repeat the checks while any of them fails
 */
export async function diagnoseExistingSetup(
  flags: DiagnosisFlags,
  context: CommandContext,
  timeLimitMs = 0,
): Promise<DerivedSite & { readonly diagnosis: Diagnosis<Advice> }> {
  const { clock } = context.runtime;
  return withSiteDeriver(flags, context, async (deriveSite) => {
    const deadline = clock.monotonicMs() + timeLimitMs;
    for (;;) {
      const derived = await deriveSite(deadline);
      const remainingMs = derived.isLoginRefused ? 0 : deadline - clock.monotonicMs();
      const limit = Math.min(remainingMs, DERIVATION_INTERVAL_MS);
      const totalWaitMs = derived.isLoginRefused ? 0 : timeLimitMs;
      const diagnosis = await diagnoseLive(flags, derived.probeContext, { limit, totalWaitMs });
      if (!canPassLater(diagnosis.checks) || remainingMs <= DERIVATION_INTERVAL_MS)
        return { ...derived, diagnosis };
    }
  });
}

/** Generates a site file in memory from the cluster and the BIG-IPs in `--bigip`, and runs a probe on that site. */
export function probeExistingSetup<T>(
  flags: DiagnosisFlags,
  context: CommandContext,
  probe: (probeContext: ProbeContext) => Promise<T>,
): Promise<T> {
  return withSiteDeriver(flags, context, async (deriveSite) => {
    const { probeContext } = await deriveSite(context.runtime.clock.monotonicMs());
    return probe(probeContext);
  });
}

/** Verifies the certificates, runs `work`, and logs out of the BIG-IPs even if it throws. */
async function withSiteDeriver<T>(
  givenFlags: DiagnosisFlags,
  context: CommandContext,
  work: (deriveSite: SiteDeriver) => Promise<T>,
): Promise<T> {
  const { runtime } = context;
  await rejectEtcdFlagsWithoutEtcd(givenFlags, runtime);
  const flags = { ...givenFlags, bigip: await requireTrustedCertificates(givenFlags, runtime) };
  const bigips = new ExistingBigips(flags, runtime);
  try {
    return await work(createSiteDeriver(flags, bigips, context));
  } finally {
    await bigips.close();
  }
}

function createSiteDeriver(
  flags: DiagnosisFlags,
  bigips: ExistingBigips,
  context: CommandContext,
): SiteDeriver {
  const { runtime } = context;

  // etcd is opened several times, but its password is read or prompted for only once.
  let etcdPassword: string | undefined;
  const providers: WizardProviders = {
    ...WIZARD_PROVIDERS,
    async resolveEtcd(etcdFlags, ...otherArguments) {
      const flagsWithPassword = { ...etcdFlags, knownEtcdPassword: etcdPassword };
      const resolved = await resolveEtcdConnection(flagsWithPassword, ...otherArguments);
      etcdPassword ??= resolved.connection.credentials?.password;
      return resolved;
    },
  };

  return async (deadline) => {
    const { facts, unroutable } = await discoverClusterWithRetries(
      deadline,
      flags,
      runtime,
      providers,
    );
    const setup = deriveSiteFromLiveState(facts, await bigips.read(), flags);
    const loaded = validateGeneratedSite(setup, runtime.cwd);
    const derivation = describeHowSiteWasDerived(flags, setup, unroutable);

    const connectionFlags = { ...flags, knownEtcdPassword: etcdPassword };
    const siteContext = createProbeContext(connectionFlags, loaded, context);
    const probeContext = adaptToGeneratedSite(siteContext, derivation, bigips);
    const { isLoginRefused } = bigips;
    return { probeContext, derivation, siteText: loaded.text, etcdPassword, isLoginRefused };
  };
}

/** Reads the cluster, and retries until the deadline if etcd or the API server fails, so that `--wait` covers a cluster that is still starting. */
async function discoverClusterWithRetries(
  deadline: number,
  flags: DiagnosisFlags,
  runtime: Runtime,
  providers: WizardProviders,
) {
  for (;;) {
    try {
      return await discoverCluster(flags, runtime, providers);
    } catch (error) {
      const isReadFailure = error instanceof CliError && error.exit === EXIT.failed;
      if (!isReadFailure || runtime.clock.monotonicMs() + RETRY_INTERVAL_MS > deadline) throw error;
    }
    await runtime.clock.sleep(RETRY_INTERVAL_MS);
  }
}

function validateGeneratedSite({ draft }: ExistingSetup, folder: string): SiteWithFindings {
  const text = renderSiteFile(draft, { network: [], bigips: [] });
  const { parsedSite: site, findings } = checkDocument(text, 'site.yaml', { isGenerated: true });
  if (site?.bigips.length === draft.bigips.length)
    return { site, findings, text, folder, file: SITE_LABEL };

  const error = findings.find(({ severity }) => severity === 'error');
  throw new CliError(
    `Cannot generate a valid site file from the cluster and the BIG-IPs. ${error?.message ?? ''}`,
    {
      exit: EXIT.invalid,
      fix: advise`Override the invalid value with --bigip URL,KEY=VALUE, or create a site file with ${citeCommand('init')}.`,
    },
  );
}

function describeHowSiteWasDerived(
  { bigip = [] }: DiagnosisFlags,
  { initFlags: { bigip: checkedBigips, name, withoutCis } }: ExistingSetup,
  unroutable: CliError | null,
): Derivation {
  const formatFlags = (values: readonly string[]) =>
    values.map((value) => formatShellOption('bigip', value)).join(' ');
  const initFlags = [
    formatFlags(checkedBigips),
    ...(name === undefined ? [] : [formatShellOption('name', name)]),
    ...(withoutCis ? ['--without-cis'] : []),
  ].join(' ');
  return {
    bigipFlags: formatFlags(bigip),
    initFlags,
    ...(unroutable && {
      unroutable: { message: unroutable.message, fix: unroutable.fix?.toString() },
    }),
  };
}

/** Adapts the context for `doctor --bigip`, so that it reuses the BIG-IP credentials that were already entered, and accepts unsupported clusters. */
function adaptToGeneratedSite(
  probeContext: ProbeContext,
  derivation: Derivation,
  bigips: ExistingBigips,
): ProbeContext {
  const { site } = probeContext;
  return {
    ...probeContext,
    derivation,
    async openProviders(only, filter, reads) {
      const isOtherProvider = (name: string) =>
        filter(name) && !site.bigips.some((bigip) => bigip.name === name);
      const access = await probeContext.openProviders(only, isOtherProvider, reads);
      const slots = site.bigips.map(
        (bigip) =>
          [bigip.name, filter(bigip.name) ? bigips.open(bigip) : EXCLUDED_PROVIDER] as const,
      );
      const declaredCni = derivation.unroutable ? undefined : access.declaredCni;
      return { ...access, bigips: new Map(slots), declaredCni };
    },
  };
}
