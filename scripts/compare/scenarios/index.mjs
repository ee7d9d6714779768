// A scenario is plain data: a `name`, the initial state of a site, and `steps`. A site has only the servers that its state names.
//
// The state, and a later change of it, can have these parts:
//   files    The text of each file in the working folder. The folder also has `ca.pem` for the BIG-IPs, and `kubeconfig`.
//   etcd     The `api`, and the `keys` below flannel's prefix. The entry null deletes a key.
//   bigips   For each BIG-IP, the simulator's `options` and the fields that servers/bigip.mjs reads.
//   cluster  The kubeconfig's `user`, and the fields that servers/cluster.mjs reads.
//
// A step is a command line that exits with status 0, or `{ change }`, or `{ run }` with a command line and these optional fields:
//   status      The expected exit status.
//   input, env  The standard input, and additional environment variables.
//   events      For `watch`, a list of `{ change }` and `{ waitFor }`. A `waitFor` pattern must match the log since the last change.
//
// Files and command lines can contain <bigip-1> for that BIG-IP's URL, and <last-backups:2> for the names of the two newest backups.
import { DOCTOR_SCENARIOS } from './doctor.mjs';
import { ETCD_SCENARIOS } from './etcd.mjs';
import { INIT_SCENARIOS } from './init.mjs';
import { OFFLINE_SCENARIOS } from './offline.mjs';
import { SAFETY_SCENARIOS } from './safety.mjs';
import { STATIC_ROUTE_SCENARIOS } from './static-routes.mjs';
import { VXLAN_SCENARIOS } from './vxlan.mjs';
import { WATCH_SCENARIOS } from './watch.mjs';

export const SCENARIOS = [
  ...OFFLINE_SCENARIOS,
  ...ETCD_SCENARIOS,
  ...VXLAN_SCENARIOS,
  ...STATIC_ROUTE_SCENARIOS,
  ...SAFETY_SCENARIOS,
  ...INIT_SCENARIOS,
  ...WATCH_SCENARIOS,
  ...DOCTOR_SCENARIOS,
];
