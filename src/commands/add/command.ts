import { type ExitCode, ignoreCliError } from '../../core/model/errors.ts';
import type { BigIp } from '../../core/site/site.ts';
import { createJobContext } from '../../engine/connect/create-job-context.ts';
import { withProviders } from '../../engine/providers.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  defineOutputOption,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import { readTextInput } from '../../io/files/text-file.ts';
import { canPrompt, type Runtime } from '../../io/output/runtime.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { prepareAddProviders } from './connect.ts';
import { addBigip } from './job.ts';
import { LEASE_OPTIONS, readAddRequest } from './options.ts';
import { requireCompleteRequest } from './pure/request.ts';
import { createSiteFileError } from './pure/site-file-error.ts';

export const addCommand = defineCommand({
  usage: 'add [subnet]',
  describe: COMMAND_DESCRIPTIONS.add,
  arguments: {
    subnet: {
      type: 'string',
      describe:
        'The subnet to reserve for the BIG-IP (default: that of its self IP or its current lease, or a free subnet)',
    },
  },
  options: {
    ...LEASE_OPTIONS,
    ...WRITE_OPTIONS,
    confirm: {
      ...WRITE_OPTIONS.confirm,
      describe: 'PREFIX: Confirm a disruptive change with the etcd prefix',
    },
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
    ...KUBERNETES_OPTIONS,
    kubeconfig: {
      ...KUBERNETES_OPTIONS.kubeconfig,
      describe: 'FILE: Kubeconfig file of the cluster whose Nodes to annotate for CIS',
    },
  },
  examples: [
    [
      'flannel-bigip add 10.244.100.0/24 \\\n  --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e',
      "Write the BIG-IP's lease, and narrow the allocation range if necessary",
    ],
    ['flannel-bigip add', 'Ask for the values, and propose a subnet'],
    [
      'flannel-bigip add --network 10.244.0.0/16 --etcd-api v3',
      'Also create the network config of a new cluster (flannel v0.18 or later)',
    ],
  ],
  async run(flags, { runtime }) {
    const given = await readAddRequest(flags, runtime);
    const siteFile = findDefaultSiteFile(runtime.cwd);
    if (siteFile !== null)
      throw createSiteFileError(siteFile, await readDeclaredBigips(siteFile, runtime), given);
    if (!canPrompt(runtime)) requireCompleteRequest(given);

    const openProviders = await prepareAddProviders(given, flags, runtime);
    const context = createJobContext(flags, runtime);
    const add = (apiIfEmpty?: 'v2' | 'v3'): Promise<ExitCode> =>
      withProviders(openProviders(apiIfEmpty), runtime, (providers) =>
        addBigip(given, providers, context, add),
      );
    return add();
  },
});

/** Returns the BIG-IPs of a site file, or none if the file cannot be read or parsed. */
async function readDeclaredBigips(siteFile: string, runtime: Runtime): Promise<readonly BigIp[]> {
  const text = await readTextInput(siteFile, runtime).catch(ignoreCliError);
  if (text === null) return [];
  const { checkDocument } = await import('../../core/validate/document.ts');
  return checkDocument(text, siteFile).parsedSite?.bigips ?? [];
}
