/** Does a read-only trial of `node annotate` with the settings of its systemd unit, so that a wrong setting shows before the next boot. */

import { existsSync } from 'node:fs';
import { isAnnotatedForCis } from '../../core/cis/node-annotations.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import { type ObservedState, unwrapReadResult } from '../../core/model/state.ts';
import { ANNOTATE_TIMEOUT } from '../../core/plan/host/systemd-units.ts';
import { planLocalNodeAnnotations } from '../../core/plan/nodes/local-node.ts';
import type { EtcdFlags } from '../../engine/connect/etcd-connection.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { StoreError } from '../../providers/etcd/errors.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { KEY_USAGE_FIX } from '../../util/net/errors.ts';
import { openLocalNode } from './annotate.ts';
import { readLocalVtep } from './jobs/local-vtep.ts';
import type { UnitProblem } from './output/units.ts';
import type { ResolvedUnitSettings } from './service-settings.ts';

const ENDPOINTS_FIX =
  "Pass etcd's client URLs with --endpoints, or the file that has flanneld's options with --flanneld-env.";
const TLS_FIX =
  'Check the TLS files for etcd. To select other files, use --cacert, --cert and --key.';
const CREDENTIALS_FIX = 'Pass the etcd credentials with --user and --password-file.';
const KEYS_FIX =
  'If flanneld is running, check that --prefix and --etcd-api select the keys that it uses.';
const NAT_FIX = "Behind NAT, pass the file that has flanneld's --public-ip with --flanneld-env.";
const GENERAL_ETCD_FIX = 'Check --endpoints, --cacert, --cert, --key, --prefix and --etcd-api.';
const KUBECONFIG_FIX = "Pass the kubelet's kubeconfig with --kubeconfig.";

const OMITTED_PASSWORD: UnitProblem = {
  message:
    "flanneld's etcd password is not passed on to the systemd unit that annotates the Node, because every user can read a unit file.",
  fix: 'Save the password in a file that only root can read, and pass that file with --password-file.',
};

const FIX_BY_STORE_FAILURE: Partial<Record<StoreError['failure'], string>> = {
  'tls-file': TLS_FIX,
  'tls-untrusted': TLS_FIX,
  'tls-expired': TLS_FIX,
  'tls-client-certificate': TLS_FIX,
  'auth-needed': CREDENTIALS_FIX,
  'auth-failed': CREDENTIALS_FIX,
  'permission-denied': CREDENTIALS_FIX,
  'api-off': KEYS_FIX,
};

interface TrialResult {
  /** The reasons why the units would fail if they ran now. */
  readonly problems: readonly UnitProblem[];
  /** True if the Node lacks the annotations that CIS needs, and the annotate unit would add them. */
  readonly wouldAddAnnotations?: boolean;
  /** True if a lease has the MAC of this host's VXLAN device. Otherwise, the annotate unit would wait for flanneld. */
  readonly hasLeasedDevice?: boolean;
}

/** Finds out what the systemd units of `node service` would do if they ran now. It does not wait for flanneld's VXLAN device. */
export async function tryUnits(
  settings: ResolvedUnitSettings,
  runtime: Runtime,
): Promise<TrialResult> {
  const missingFiles = settings.command.filter((file) => !existsSync(file));
  const problems: UnitProblem[] = missingFiles.map((file) => ({
    message: `The systemd units run ${file}, which does not exist.`,
    fix: 'Pass the path of flannel-bigip with --executable.',
  }));
  if (!settings.order.hasFlanneldUnit) problems.push(describeMissingFlanneldUnit(settings));
  if (!settings.annotate) return { problems };

  // A systemd unit starts in `/`, has no terminal, and gets variables only from its environment files.
  const env = {
    PATH: runtime.env['PATH'],
    FLANNELD_PUBLIC_IP: settings.publicIP ?? undefined,
    ...settings.environment,
    CI: 'true',
  };
  const trial = await tryNodeAnnotate(settings, { ...runtime, cwd: '/', env });
  return {
    ...trial,
    problems: [...problems, ...trial.problems],
    wouldAddAnnotations: trial.wouldAddAnnotations === true && missingFiles.length === 0,
  };
}

function describeMissingFlanneldUnit({ flanneldUnit, pin }: ResolvedUnitSettings): UnitProblem {
  const consequence = pin
    ? 'flanneld may start before the MAC address is restored'
    : 'the kubelet may start before the Node is annotated';
  return {
    message: `${flanneldUnit} does not exist or is not enabled, so ${consequence}.`,
    fix: "Pass the unit that starts flanneld with --flanneld-unit. If another program such as supervisord starts flanneld, pass that program's unit.",
  };
}

async function tryNodeAnnotate(
  settings: ResolvedUnitSettings,
  runtime: Runtime,
): Promise<TrialResult> {
  const [etcd, nodes] = await Promise.allSettled([
    settings.isPasswordOmitted ? null : readEtcd(settings.etcdFlags, runtime),
    readLocalNode(settings.kubeconfig, runtime),
  ]);
  if (etcd.status === 'fulfilled' && etcd.value !== null && nodes.status === 'fulfilled') {
    return tryAnnotationPlan({ ...nodes.value, etcd: etcd.value.etcd }, runtime);
  }

  const problems = settings.isPasswordOmitted ? [OMITTED_PASSWORD] : [];
  if (etcd.status === 'rejected') {
    problems.push(convertErrorToUnitProblem(etcd.reason, chooseEtcdFix(etcd.reason, settings)));
  }
  if (nodes.status === 'rejected')
    problems.push(convertErrorToUnitProblem(nodes.reason, KUBECONFIG_FIX));
  return { problems };
}

async function readEtcd(etcdFlags: EtcdFlags, runtime: Runtime): Promise<ObservedState> {
  const flags = { ...etcdFlags, timeout: ANNOTATE_TIMEOUT };
  const etcd = openForReading(new EtcdProvider(await resolveEtcdAccess(flags, null, runtime)));
  const observed = await withProviders({ ...NO_PROVIDERS, etcd }, runtime, (set) => set.read());
  if (observed.etcd.state === 'failed') throw observed.etcd.why;
  return observed;
}

async function readLocalNode(kubeconfig: string, runtime: Runtime): Promise<ObservedState> {
  const nodes = openForReading(openLocalNode({ kubeconfig, timeout: ANNOTATE_TIMEOUT }, runtime));
  const observed = await withProviders({ ...NO_PROVIDERS, nodes }, runtime, (set) => set.read());
  if (observed.nodes.state === 'failed') throw observed.nodes.why;
  return observed;
}

async function tryAnnotationPlan(observed: ObservedState, { env }: Runtime): Promise<TrialResult> {
  try {
    const { keys } = unwrapReadResult(observed.etcd);
    const reading = await readLocalVtep(keys, async () => unwrapReadResult(observed.nodes), env);
    if (reading.vtep === null && reading.hasDevice) {
      const error = new CliError(reading.pendingStep);
      return { problems: [convertErrorToUnitProblem(error, `${KEYS_FIX} ${NAT_FIX}`)] };
    }

    const host = { ownsNode: true, vtep: reading.vtep, device: null };
    const { changes } = planLocalNodeAnnotations(observed, null, host);
    const isAnnotated = unwrapReadResult(observed.nodes).every(isAnnotatedForCis);
    return {
      problems: [],
      wouldAddAnnotations: !isAnnotated && changes.length > 0,
      hasLeasedDevice: reading.vtep !== null,
    };
  } catch (error) {
    return { problems: [convertErrorToUnitProblem(error, KEYS_FIX)] };
  }
}

function chooseEtcdFix(error: unknown, { etcdFlags }: ResolvedUnitSettings): string {
  if (error instanceof StoreError) return FIX_BY_STORE_FAILURE[error.failure] ?? ENDPOINTS_FIX;
  // Any error but a `StoreError` occurred before connecting to etcd, for example because the password is missing.
  return etcdFlags.user === undefined ? GENERAL_ETCD_FIX : CREDENTIALS_FIX;
}

/** Converts an error from the trial run of `node annotate` into a warning. Interrupts and unexpected errors are rethrown. */
function convertErrorToUnitProblem(error: unknown, fix: string): UnitProblem {
  if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
  return {
    message: `A trial run of the systemd unit that annotates the Node failed. ${error.message}`,
    // No flag of `node service install` fixes the key usage of a server's certificate.
    fix: error.fix === KEY_USAGE_FIX ? KEY_USAGE_FIX : fix,
  };
}
