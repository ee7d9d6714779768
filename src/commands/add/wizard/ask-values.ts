import type { ObservedEtcd } from '../../../core/model/state.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { askText } from '../../../io/output/terminal/ask.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import {
  findDraftErrorAt,
  type SiteDraft,
  validateDraftBigipField,
} from '../../init/pure/site-draft.ts';
import { describeMissingConfig } from '../pure/check-etcd.ts';
import { buildDraft, selectNetwork } from '../pure/draft.ts';
import { type AddRequest, BIGIP_VALUES, type PartialAddRequest } from '../pure/request.ts';

/** Prompts for the values that the command line lacks. The caller must ensure that there is a terminal. */
export async function askMissingValues(
  given: PartialAddRequest,
  etcd: ObservedEtcd,
  runtime: Runtime,
): Promise<AddRequest> {
  const hasConfig = etcd.keys.snapshot.config !== null;
  const network = given.network ?? (hasConfig ? undefined : await askNetwork(etcd, runtime));

  const draft = buildDraft(selectNetwork(network, etcd.keys));
  const publicIP = given.publicIP ?? (await askBigipValue('publicIP', draft, runtime));
  const vtepMAC = given.vtepMAC ?? (await askBigipValue('vtepMAC', draft, runtime));
  return { ...given, network, publicIP, vtepMAC };
}

function askNetwork(etcd: ObservedEtcd, runtime: Runtime): Promise<string> {
  writeWrapped(runtime.stderr, describeMissingConfig(etcd), runtime.env);
  return askText(runtime, {
    message: 'Cluster CIDR of the new flannel network, such as 10.244.0.0/16:',
    check: async (cidr) => {
      if (cidr === '') return 'A value is required.';
      const draft = buildDraft(selectNetwork(cidr, etcd.keys));
      return findDraftErrorAt(draft, '/network', '/network/Network');
    },
  });
}

function askBigipValue(
  field: keyof typeof BIGIP_VALUES,
  draft: SiteDraft,
  runtime: Runtime,
): Promise<string> {
  const { prompt, whereToFind } = BIGIP_VALUES[field];
  writeWrapped(runtime.stderr, whereToFind, runtime.env);
  return askText(runtime, {
    message: prompt,
    check: async (input) =>
      input === ''
        ? 'A value is required.'
        : validateDraftBigipField(draft, { [field]: input }, field, null),
  });
}
