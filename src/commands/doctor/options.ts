import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import {
  ADVANCED,
  CONNECTION_OPTIONS,
  joinCommaList,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';

export const BIGIP_OPTION = {
  bigip: {
    type: 'string',
    array: true,
    requiresArg: true,
    conflicts: 'file',
    describe:
      'URL: Check this BIG-IP without a site file: its management URL, plus KEY=VALUE settings as in init (repeat for an HA pair)',
  },
} as const;

/** The checks of CIS need more kinds than the export that the other commands describe. */
export const DOCTOR_CONNECTION_OPTIONS = {
  ...CONNECTION_OPTIONS,
  'node-list': {
    ...CONNECTION_OPTIONS['node-list'],
    describe:
      'FILE: Export to use without cluster access. Create it with the commands in docs/reference/permissions.md, which include the resources of CIS',
  },
} as const;

export const NAMESPACE_OPTION = {
  namespace: {
    type: 'string',
    alias: 'n',
    group: 'Kubernetes:',
    conflicts: ['bigip', 'from'],
    describe: 'NAME: Read only this namespace, in a run without a BIG-IP (default: all namespaces)',
  },
} as const;

export const IGNORE_OPTION = {
  ignore: {
    type: 'string',
    array: true,
    requiresArg: true,
    describe:
      'NAME: Do not count the problems of this pool, or of this resource as KIND/NAMESPACE/NAME (repeatable)',
  },
} as const;

export const DIAGNOSIS_OPTIONS = {
  ...SITE_FILE_OPTION,
  ...BIGIP_OPTION,
  only: {
    type: 'string',
    coerce: joinCommaList,
    describe:
      'TARGETS: Check only these targets (comma-separated): nodes, bigip, etcd, host, cis, BIG-IP names, or check ids',
  },
  'cis-version': {
    ...ADVANCED,
    type: 'string',
    describe:
      'VERSION: Version of Container Ingress Services (CIS), which determines how it reads Node annotations (default: from the site file)',
  },
  'subnet-file': {
    ...ADVANCED,
    type: 'string',
    describe:
      "FILE: Path of flanneld's --subnet-file (default: from the running flanneld, or /run/flannel/subnet.env)",
  },
  ...DOCTOR_CONNECTION_OPTIONS,
} as const;

/** `doctor trace` and `doctor ping` have only some of the options. */
export type DiagnosisFlags = Partial<
  ParsedFlags<typeof DIAGNOSIS_OPTIONS & typeof NAMESPACE_OPTION & typeof IGNORE_OPTION>
>;
