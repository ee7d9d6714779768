import { EXIT, usageError } from '../../core/model/errors.ts';
import { selectsCluster } from '../../core/site/site.ts';
import { requireBigipCredentials } from '../../engine/connect/bigips.ts';
import { getKubeconfigFromEnvironment } from '../../engine/connect/nodes.ts';
import { openSiteProviders, parseProviderFilter } from '../../engine/connect/providers.ts';
import { findSubstituteContext } from '../../engine/connect/site-context.ts';
import { loadSite } from '../../engine/connect/site-file.ts';
import { getKubernetesProvider } from '../../engine/providers.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { parseAge, parseDuration } from '../../io/command-line/duration.ts';
import {
  CONNECTION_OPTIONS,
  defineOnlyOption,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { selectBigipPasswordFile } from '../../io/files/password-file.ts';
import { canPrompt } from '../../io/output/runtime.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { createCredentialChangeCheck, createSiteFileCheck } from './file-changes.ts';
import { createWarningStream } from './status/service-log.ts';

const DEFAULT_INTERVAL = '1m';
const MIN_INTERVAL_MS = 5_000;

/** The connection options of `watch`. Their help mentions neither password prompts nor `--node-list`, which `watch` does not support. */
const SERVICE_CONNECTION_OPTIONS = {
  ...CONNECTION_OPTIONS,
  'password-file': {
    ...CONNECTION_OPTIONS['password-file'],
    describe:
      'FILE: File that contains the password (default: ETCDCTL_PASSWORD or FLANNELD_ETCD_PASSWORD)',
  },
  'bigip-password-file': {
    ...CONNECTION_OPTIONS['bigip-password-file'],
    describe:
      'FILE: File that contains the password for BIGIP_USERNAME (default: BIGIP_PASSWORD or BIGIP_PASSWORD_FILE)',
  },
  // Without a description, help omits the flag. It is still parsed, so that `run` can explain why it is rejected.
  'node-list': { type: 'string' },
} as const;

export const watchCommand = defineCommand({
  usage: 'watch',
  describe: COMMAND_DESCRIPTIONS.watch,
  options: {
    file: { ...SITE_FILE_OPTION.file, describe: 'FILE: Site file (default ./flannel-bigip.yaml)' },
    ...defineOnlyOption('Reconcile'),
    listen: {
      type: 'string',
      describe: 'ADDRESS: Serve the status page, /healthz, /readyz and /metrics at this HOST:PORT',
    },
    'log-format': {
      type: 'string',
      choices: ['text', 'json'],
      default: 'text',
      describe: 'text|json: Format of the log on standard error (default text)',
    },
    interval: {
      type: 'string',
      describe: `DURATION: How often to poll the BIG-IPs and their pools, at least 5s (default ${DEFAULT_INTERVAL})`,
    },
    'dry-run': {
      type: 'boolean',
      describe: 'Only monitor: log and count the changes, but do not make them',
    },
    pause: {
      type: 'string',
      describe: 'FILE: Pause all changes while this file exists',
    },
    'prune-after': {
      type: 'string',
      describe:
        'DURATION: Delete the routes and tunnel entries of a subnet that no node has used for this long, such as 10m (default: never). Units: s (default), m, h, d, w',
    },
    'backup-dir': WRITE_OPTIONS['backup-dir'],
    ...SERVICE_CONNECTION_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip watch -f site.yaml --listen 127.0.0.1:9100',
      'Run as a service, with a status page and metrics',
    ],
    [
      'flannel-bigip watch --only nodes --log-format json',
      'Reconcile only the Node annotations (a read-only etcd user is sufficient)',
    ],
  ],
  async run(flags, { runtime }) {
    if (flags.file === '-') {
      throw usageError(
        '`watch` cannot read the site file from standard input.',
        'Pass a file name to --file.',
      );
    }

    const intervalMs = parseInterval(flags.interval ?? DEFAULT_INTERVAL);
    const pruneAfterMs = parsePruneAfter(flags.pruneAfter);

    const [{ watchSite }, { createWatchLogger }, { createDiagnoser }, { createWatchPage }] =
      await Promise.all([
        import('./watch.ts'),
        import('./log.ts'),
        import('./diagnoser.ts'),
        import('./page.ts'),
      ]);

    const logFormat = flags.logFormat === 'json' ? 'json' : 'text';
    const log = createWatchLogger(runtime.stderr, logFormat, runtime.clock, runtime.formatAdvice);
    const { stderr, forgetWarnings } = createWarningStream(log);
    const serviceRuntime = { ...runtime, stderr };

    const openSite = async () => {
      const loaded = await loadSite(flags, serviceRuntime);
      const { site, file, text } = loaded;
      forgetWarnings();
      const isSiteFileUnchanged = createSiteFileCheck(file, text, runtime);
      const only = parseProviderFilter(flags.only, site.bigips);

      // Missing BIG-IP credentials are an error only at a terminal. As a service, `watch` continues, and is
      // not ready.
      const hasManagedBigip = site.bigips.some(({ name, management }) => management && only(name));
      if (hasManagedBigip && canPrompt(runtime)) requireBigipCredentials(flags, serviceRuntime);

      // If the site file selects no cluster, `watch` honours KUBECONFIG, because systemd units select
      // the cluster that way. Other commands ignore it, so that they cannot change the wrong cluster.
      // It also accepts that file's only context in place of the site's, but then checks the cluster before it writes.
      const substituteContext = await findSubstituteContext(flags, site, runtime);
      const fallbackKubeconfig =
        selectsCluster(site.kubernetes) && substituteContext === null
          ? undefined
          : getKubeconfigFromEnvironment(runtime);
      const connectionFlags = { ...flags, kubeconfig: flags.kubeconfig ?? fallbackKubeconfig };
      // A dry run writes no lease, so it does not need the tunnel's MAC address, which a read-only BIG-IP account cannot read.
      const overrides = flags.dryRun ? ({ isMacOptional: true } as const) : {};
      const access = await openSiteProviders(connectionFlags, loaded, only, serviceRuntime, {
        ...overrides,
        isService: true,
      });
      if (site.kubernetes.nodeList !== undefined) {
        throw usageError(
          '`watch` requires cluster access, because a node list file does not show changes to Nodes.',
          'Pass --kubeconfig with an account that has permission to read Nodes.',
        );
      }

      // Creating the client now reports an invalid kubeconfig once, at startup.
      await getKubernetesProvider(access)?.client();
      const bigipPasswordFile = selectBigipPasswordFile(flags, runtime.env);
      const haveCredentialsChanged = createCredentialChangeCheck(access, bigipPasswordFile);
      return { site, only, access, substituteContext, isSiteFileUnchanged, haveCredentialsChanged };
    };

    const diagnoser = createDiagnoser(runtime.formatAdvice, runtime.clock);
    const page = createWatchPage(runtime.clock);
    await runtime.serve((signal) =>
      watchSite(
        openSite,
        { ...flags, intervalMs, pruneAfterMs, diagnoser, page },
        log,
        serviceRuntime,
        signal,
      ),
    );
    return EXIT.done;
  },
});

function parseInterval(text: string): number {
  const milliseconds = parseDuration(text, 'interval');
  if (milliseconds >= MIN_INTERVAL_MS) return milliseconds;
  throw usageError(
    '--interval must be at least 5s, so that the BIG-IPs are not overloaded.',
    'Use a value such as 30s or 2m.',
  );
}

/** Parses `--prune-after`. Zero is rejected, because it could mean either "never" or "immediately". */
function parsePruneAfter(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const milliseconds = parseAge(text, 'prune-after', 's');
  if (milliseconds > 0) return milliseconds;
  throw usageError(
    '--prune-after must be greater than zero.',
    'Use a value such as 10m, or omit the flag to disable pruning.',
  );
}
