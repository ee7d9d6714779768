import { listReservations } from '../../../../core/allocation/verdict.ts';
import { fitsNetwork, widenRangeToNodes } from '../../../../core/allocation/widen-range.ts';
import { listMisfits, overlapsAllocationRange } from '../../../../core/flannel/allocation.ts';
import { isNodeLease, type Lease } from '../../../../core/flannel/lease.ts';
import { getRangeBoundKeys, listRanges } from '../../../../core/flannel/network-config.ts';
import { CHECK_FLANNELD_STORE } from '../../../../core/leases/etcd/other-store.ts';
import { checkFreeSubnets } from '../../../../core/leases/free-subnets.ts';
import { type FileFinding, fileError, fileWarning } from '../../../../core/model/finding.ts';
import { createConfigLocation } from '../../../../core/site/check-network.ts';
import type { ValidConfig } from '../../../../core/validate/lint.ts';
import { findByFamily, type Subnet } from '../../../../util/net/address.ts';
import { pluralize } from '../../../../util/wording.ts';
import { checkBackend } from './check-backend.ts';
import { checkSubnet, findHolder } from './check-subnet.ts';
import { type Cluster, describeLeases } from './cluster.ts';
import {
  adviseOnFullRange,
  mayStayInRange,
  proposeRange,
  type RangeContext,
  suggestRange,
} from './suggest-range.ts';

const IMPACT =
  'Such a node gets another subnet when its flanneld restarts, which cuts off its pods.';
const MISFIT_FIX =
  'Check that this file, --endpoints and --prefix belong to the same cluster. If such a node no longer exists, its lease is left over, and expires within 24 hours.';

/** Compares one network config with a cluster. */
export function compareConfig(config: ValidConfig, cluster: Cluster): FileFinding[] {
  const { network, root, leaseSubnets = [] } = config;
  const { givenSubnets, leases, nodes, etcdConfig } = cluster;
  const { findFieldPath } = createConfigLocation(root, '');
  const networkPath = findFieldPath('Network') ?? '';

  const findings = checkBackend(network, findFieldPath('Backend') ?? networkPath, cluster);
  let obstacle: string | null = null;
  const misfits = listMisfits(nodes, network, fitsNetwork);
  const doNodesFit = misfits.length === 0;
  if (!doNodesFit) {
    const message = `This config's Network, SubnetLen or address families do not fit ${pluralize(misfits.length, 'node')}: ${describeLeases(misfits)}. ${IMPACT}`;
    findings.push(fileError('node-outside-config', networkPath, message, MISFIT_FIX));
    obstacle = 'some nodes do not fit this config. Correct that first.';
  } else if (givenSubnets.some((subnet) => findHolder(subnet, leases))) {
    obstacle = "a lease with a TTL uses a BIG-IP's subnet. Correct that first.";
  } else if (!leases.some(isNodeLease)) {
    const message = 'No node was checked, because etcd has no lease with a TTL under this prefix.';
    findings.push(fileWarning('no-node-leases', networkPath, message, CHECK_FLANNELD_STORE));
    obstacle =
      "only a lease with a TTL is known to be a node's. Omit --live only if the cluster has no nodes yet.";
  }

  const allSubnets = [...givenSubnets, ...leaseSubnets];
  const rangeFindings = listRanges(network).flatMap((range) => {
    const etcdRange = findByFamily(range.family, listRanges(etcdConfig));
    const bigipSubnets = allSubnets.filter(({ family }) => family === range.family);
    const [minKey, maxKey] = getRangeBoundKeys(range.family);
    const hasNodeBelow = widenRangeToNodes(range, nodes).subnetMin < range.subnetMin;
    const path = findFieldPath(hasNodeBelow ? minKey : maxKey) ?? networkPath;
    const context = { ...cluster, network, range, path, etcdRange, bigipSubnets, doNodesFit };
    return checkRange(context, obstacle);
  });
  return [...findings, ...rangeFindings];
}

/** @param obstacle a clause that says why no range can be suggested, or null */
function checkRange(context: RangeContext, obstacle: string | null): FileFinding[] {
  const { range, path, nodes, leases, bigipSubnets, doNodesFit } = context;
  const isAccepted = (subnet: Subnet) =>
    !obstacle && context.ignoresRangeRule && mayStayInRange(subnet, context);
  const subnetsToExclude = bigipSubnets.filter((subnet) => !isAccepted(subnet));
  const newRange = obstacle ? range : proposeRange({ ...context, bigipSubnets: subnetsToExclude });
  const suggestion = obstacle
    ? { fix: `No range is suggested, because ${obstacle}` }
    : suggestRange(newRange, context);

  const findings = bigipSubnets.flatMap((subnet) =>
    checkSubnet(subnet, { ...context, suggestion, isAccepted: !subnetsToExclude.includes(subnet) }),
  );
  const isInRange = (subnet: Subnet) => overlapsAllocationRange(subnet, range);
  const outsiders = nodes.filter(({ subnets }) => !subnets.some(isInRange));
  if (doNodesFit && outsiders.length > 0) {
    const message = `The allocation range excludes ${pluralize(outsiders.length, 'node')}: ${describeLeases(outsiders)}. ${IMPACT}`;
    findings.push({ ...fileError('node-outside-config', path, message), ...suggestion });
  }

  const condition = newRange === range ? '' : ' That applies to the suggested range.';
  for (const { rule, message, fix } of checkFreeSubnets(newRange, leases)) {
    const advice = obstacle ? null : adviseOnFullRange(newRange, context);
    findings.push(fileWarning(rule, path, message + condition, advice ?? fix));
  }
  return [...findings, ...checkOtherReservations(context)];
}

/** Warns about other leases without TTL that are inside only one of two ranges: the file's, and that in etcd. */
function checkOtherReservations(context: RangeContext): FileFinding[] {
  const { range, etcdRange, path, otherReservations } = context;
  if (etcdRange === null) return [];
  const leaving = listReservations(otherReservations, { inside: etcdRange, outside: range });
  const entering = listReservations(otherReservations, { inside: range, outside: etcdRange });
  const warn = (leases: Lease[], verb: string, impact: string) => {
    const message = `Unlike the range in etcd, this range ${verb} leases without a TTL: ${describeLeases(leases)}. ${impact}`;
    const fix = "Keep a node's subnet in the range, and pass a BIG-IP's with --bigip-subnet.";
    return leases.length > 0 ? [fileWarning('undeclared-reservation', path, message, fix)] : [];
  };
  return [
    ...warn(leaving, 'leaves out', "If one is a node's, a restart of flanneld cuts off its pods."),
    ...warn(entering, 'includes', "If one is a BIG-IP's, only that lease protects its subnet."),
  ];
}
