// A suggested command repeats the user's flags for the site file and the connections, if it accepts them. This table lists those flags,
// so that suggesting a command does not load its code. A test compares this table with the commands' definitions.

import {
  BIGIP_OPTIONS,
  CONNECTION_OPTIONS,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  SITE_FILE_OPTION,
} from '../io/command-line/options.ts';

const ALL_FLAGS = Object.keys({ ...SITE_FILE_OPTION, ...CONNECTION_OPTIONS });
const ETCD_FLAGS = Object.keys({ ...SITE_FILE_OPTION, ...ETCD_OPTIONS });
const SERVICE_FLAGS = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'user',
  'password-file',
  'prefix',
  'etcd-api',
  'kubeconfig',
];

/** A subcommand without an entry has the flags of its parent. `validate` accepts etcd's flags only with `--live`, which advice puts first. */
export const TARGET_FLAGS_BY_COMMAND: Readonly<Record<string, readonly string[]>> = {
  add: Object.keys({ ...ETCD_OPTIONS, ...KUBERNETES_OPTIONS }),
  init: ALL_FLAGS,
  'init fill': ['file', 'timeout', ...Object.keys(BIGIP_OPTIONS)],
  validate: ['file'],
  'validate --live': Object.keys(ETCD_OPTIONS),
  diff: ALL_FLAGS,
  apply: ALL_FLAGS,
  watch: ALL_FLAGS.filter((flag) => flag !== 'node-list'),
  doctor: ALL_FLAGS,
  list: ALL_FLAGS,
  remove: ALL_FLAGS,
  backup: ETCD_FLAGS,
  'backup list': [],
  'backup prune': [],
  show: [],
  restore: ALL_FLAGS,
  migrate: ETCD_FLAGS.filter((flag) => flag !== 'etcd-api'),
  'node annotate': [...ETCD_FLAGS, ...Object.keys(KUBERNETES_OPTIONS)],
  'node pin-mac': ETCD_FLAGS,
  'node repair': ETCD_FLAGS,
  'node service install': SERVICE_FLAGS,
  'node service print': SERVICE_FLAGS,
};
