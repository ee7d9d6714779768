import { afterEach, expect, it, vi } from 'vitest';
import { EMPTY_PLAN } from '../../../src/core/model/change.ts';
import { CliError, EXIT, formatErrorWithFix } from '../../../src/core/model/errors.ts';
import type { Provider } from '../../../src/core/model/state.ts';
import type { Site } from '../../../src/core/site/site.ts';
import { openSiteProviders, parseProviderFilter } from '../../../src/engine/connect/providers.ts';
import { withProviders } from '../../../src/engine/providers.ts';
import { showPlan } from '../../../src/engine/run.ts';
import { BigipProvider } from '../../../src/providers/bigip/provider.ts';
import { EtcdProvider } from '../../../src/providers/etcd/provider.ts';
import { KubernetesProvider } from '../../../src/providers/kubernetes/provider.ts';
import { runInProcess } from '../../support/cli/in-process.ts';
import { UNCONFIGURED_DEVICE } from '../core/plan/bigip/states.ts';
import { buildObservedEtcd, buildSite, buildSnapshot, node } from '../snapshots.ts';

/**
 * What the error of `diff -o json` says to pass with `--only` if a place does not answer, or `none`. A place that is listed, but
 * whose failure is no error, is `quiet`. A dot stands for one that is not listed either.
 */
const EXPECTED_PROVIDERS = `
leases in   mode           options                 etcd             bigip-1             bigip-2             nodes
etcd        vxlan          -                       bigip-1,bigip-2  etcd,bigip-2,nodes  etcd,bigip-1,nodes  etcd,bigip-1,bigip-2
etcd        vxlan          --only etcd             none             .                   .                   .
etcd        vxlan          --only nodes            none             .                   .                   none
etcd        vxlan          --only bigip-1          .                none                .                   .
etcd        vxlan          --only bigip-1 --prune  none             none                .                   .
etcd        vxlan          --only bigip-1,bigip-2  .                bigip-2             bigip-1             .
etcd        static-routes  -                       none             etcd,bigip-2,nodes  etcd,bigip-1,nodes  etcd,bigip-1,bigip-2
etcd        static-routes  --only etcd             none             .                   .                   .
etcd        static-routes  --only nodes            none             .                   .                   none
etcd        static-routes  --only bigip-1          none             none                .                   .
etcd        static-routes  --only bigip-1,bigip-2  none             bigip-2             bigip-1             .
no place    vxlan          --only etcd             none             .                   .                   quiet
no place    vxlan          --only etcd,bigip-1     bigip-1          etcd                .                   quiet
kubernetes  vxlan          -                       .                bigip-2,nodes       bigip-1,nodes       none
kubernetes  vxlan          --only nodes            .                .                   .                   none
kubernetes  vxlan          --only bigip-1          .                none                .                   none
kubernetes  vxlan          --only bigip-1,bigip-2  .                bigip-2             bigip-1             none
kubernetes  static-routes  -                       .                bigip-2             bigip-1             none
kubernetes  static-routes  --prune                 .                bigip-2,nodes       bigip-1,nodes       none
kubernetes  static-routes  --only nodes            .                .                   .                   none
kubernetes  static-routes  --only bigip-1          .                none                .                   none
kubernetes  static-routes  --only bigip-1,bigip-2  .                bigip-2             bigip-1             none
`;

const [[, , , ...PLACES] = [], ...ROWS] = EXPECTED_PROVIDERS.trim()
  .split('\n')
  .map((row) => row.split(/ {2,}/));

afterEach(() => vi.restoreAllMocks());

it.each(ROWS)(
  'suggests the right --only for each failed provider: leases in %s, mode %s, diff %s',
  async (leases = '', mode = '', options = '', ...expected) => {
    const site = siteWith(leases, mode);
    const { listed } = await diff(site, options, leases);
    const actual = [];
    for (const place of PLACES) {
      const { failed, error } = await diff(site, options, leases, place);
      expect(failed).toEqual(error === '' ? [] : [place]);
      const [, only = 'none'] = /To continue without .*, pass --only (\S+)\.$/.exec(error) ?? [];
      actual.push(error !== '' ? only : listed.includes(place) ? 'quiet' : '.');
    }
    expect(actual).toEqual(expected);
  },
);

it('does not suggest --only if etcd fails and the Node annotations depend on its leases', async () => {
  startPlaces('etcd');
  const line = 'diff --only nodes --kubeconfig admin.conf --endpoints http://127.0.0.1:1';
  const { stderr } = await runInProcess(line.split(' '));
  expect(stderr).toBe('error: Failed to read etcd. No response.\n');
});

function siteWith(leases: string, mode: string): Site {
  const subnets = (n: number) => ({ subnet: `10.244.10${n}.0/24`, selfIP: `10.244.10${n}.10` });
  const bigips = [1, 2].map((n) => ({
    name: `bigip-${n}`,
    mode,
    publicIP: `10.1.10.24${n}`,
    management: { url: `https://10.1.1.24${n}` },
    ...(mode === 'vxlan' ? subnets(n) : {}),
  }));
  const leaseStore =
    leases === 'kubernetes'
      ? { subnetManager: leases }
      : { etcd: { endpoints: ['http://127.0.0.1:1'] } };
  return buildSite({ bigips, kubernetes: { kubeconfig: 'admin.conf' }, ...leaseStore });
}

/** All places answer, but for the one that is lost. */
function startPlaces(lost: string, hasNode = true): void {
  const answer = <T>(value: T) =>
    async function (this: Provider): Promise<T> {
      if (this.name === lost) throw new CliError('No response.');
      return value;
    };
  const keys = buildObservedEtcd(buildSnapshot({ leases: hasNode ? [node(11)] : [] }));
  vi.spyOn(EtcdProvider.prototype, 'read').mockImplementation(answer(keys));
  const unit = { device: UNCONFIGURED_DEVICE, unsaved: null };
  vi.spyOn(BigipProvider.prototype, 'read').mockImplementation(answer(unit));
  vi.spyOn(KubernetesProvider.prototype, 'read').mockImplementation(answer([]));
  vi.spyOn(KubernetesProvider.prototype, 'readClusterDetails').mockResolvedValue({});
}

/** The places in its JSON, those that have failed there, and its error. @param lost the place that does not answer */
async function diff(site: Site, options: string, leases: string, lost = '') {
  startPlaces(lost, leases === 'etcd');
  const [, only] = /--only (\S+)/.exec(options) ?? [];
  const given = { only, prune: options.includes('--prune') };
  const env = { BIGIP_USERNAME: 'admin', BIGIP_PASSWORD: 'secret' };
  const { stdout, stderr } = await runInProcess([], { env }, async (_, world) => {
    const loaded = { site, file: '', text: '', folder: world.cwd };
    const access = await openSiteProviders(
      given,
      loaded,
      parseProviderFilter(only, site.bigips),
      world,
    );
    const job = {
      siteName: site.name,
      summaryVerb: 'Applied',
      plan: () => EMPTY_PLAN,
    } as const;
    await withProviders(access, world, (places) => showPlan(job, places, { output: 'json' })).catch(
      (error: CliError) => world.stderr.write(String(formatErrorWithFix(error))),
    );
    return EXIT.done;
  });
  const places: { name: string; error: string | null }[] = JSON.parse(stdout).places;
  const namesOf = (providers: typeof places) => providers.map(({ name }) => name);
  const failed = namesOf(places.filter(({ error }) => error !== null));
  return { listed: namesOf(places), failed, error: stderr };
}
