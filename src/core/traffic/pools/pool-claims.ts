// An outage removes the members that show who owns a pool. For a pool in which no member responds, the cluster's declarations decide
// instead. They say nothing about a pool that serves clients, because a standby cluster can have the same manifests.

import { groupBy } from '../../../util/group-by.ts';
import { once } from '../../../util/once.ts';
import { collectCisPartitions, doesCisTarget } from '../../cis/partitions.ts';
import type { Publication } from '../../cis/publication.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { isMarkedDown } from '../member-state.ts';
import { isDeclaredOutsideMember } from './outside-members.ts';
import type { PoolClaim, PoolOwnershipRules } from './pool-ownership.ts';

interface ClaimInput {
  /** The pools that their members or their partition show to be ours. */
  readonly ownPools: readonly string[];
  /** The pools that were ours in an earlier read. */
  readonly rememberedPools: ReadonlySet<string> | undefined;
  readonly publicationsByPool: ReadonlyMap<string, readonly Publication[]>;
}

export class PoolClaims {
  readonly rules: PoolOwnershipRules;
  readonly input: ClaimInput;

  constructor(rules: PoolOwnershipRules, input: ClaimInput) {
    this.rules = rules;
    this.input = input;
  }

  /** Returns why a pool is ours, `possible` if only a weak sign says so, or null if nothing does. */
  weigh(poolPath: string, members: readonly PoolMember[]): PoolClaim | 'possible' | null {
    if (this.hasOnlyDeclaredMembers(poolPath, members)) return 'publication';
    if (members.some((member) => this.rules.hasPassedDirectMonitor(member))) return null;
    const isAllDown = members.every(isMarkedDown);
    if (isAllDown && this.isPublishedByAddress(poolPath)) return 'publication';

    const claim = this.findClaim(poolPath, isAllDown);
    if (!members.every((member) => this.rules.isInClusterNetwork(member))) {
      const hasSign = claim !== null || this.hasDnsNameOfService(poolPath);
      return isAllDown && hasSign ? 'possible' : null;
    }
    if (claim === null) return this.hasWeakSign(poolPath, members) ? 'possible' : null;
    return members.every((member) => this.isDead(member)) ? claim : 'possible';
  }

  private hasOnlyDeclaredMembers(poolPath: string, members: readonly PoolMember[]): boolean {
    if (members.length === 0 || !this.isPublishedByAddress(poolPath)) return false;
    const publications = this.input.publicationsByPool.get(poolPath) ?? [];
    const services = publications.flatMap(({ service }) => service ?? []);
    return members.every((member) =>
      isDeclaredOutsideMember(member, publications, services, this.rules.cluster),
    );
  }

  private isPublishedByAddress(poolPath: string): boolean {
    const publications = this.input.publicationsByPool.get(poolPath) ?? [];
    return publications.some(({ address, watchers }) => address !== null && watchers.length > 0);
  }

  private findClaim(poolPath: string, isAllDown: boolean): PoolClaim | null {
    const directory = this.rules.cluster.getServiceDirectory();
    if (directory.listLabelledServices(poolPath).length > 0) return 'service-labels';
    if (directory.hasCisPoolName(poolPath) && this.#getOwnPartitions().has(getPartition(poolPath)))
      return 'cis-pool-name';
    return isAllDown && this.input.rememberedPools?.has(poolPath) ? 'remembered' : null;
  }

  private hasWeakSign(poolPath: string, members: readonly PoolMember[]): boolean {
    const directory = this.rules.cluster.getServiceDirectory();
    return (
      directory.hasCisPoolName(poolPath) ||
      this.input.publicationsByPool.has(poolPath) ||
      members.some(({ port = 0 }) => directory.isNodePort(port)) ||
      members.some((member) => this.rules.isPodOnTargetPort(member)) ||
      this.hasDnsNameOfService(poolPath)
    );
  }

  private hasDnsNameOfService(poolPath: string): boolean {
    const directory = this.rules.cluster.getServiceDirectory();
    const templates = this.#getTemplatesByPool().get(poolPath) ?? [];
    return templates.some(({ name }) => directory.isServiceDnsName(name));
  }

  /** Without a monitor, a pod address that no pod has is dead only if the BIG-IP serves this cluster, and not another with the same range. */
  private isDead(member: PoolMember): boolean {
    return isMarkedDown(member) || (this.#servesCluster() && this.rules.isVacantPodAddress(member));
  }

  readonly #servesCluster = once(() => {
    const { cluster, bigip, device } = this.rules;
    const { cisDeployments = [] } = cluster.state;
    return (
      this.input.ownPools.length > 0 ||
      cisDeployments.some((cis) => doesCisTarget(cis, bigip, device))
    );
  });

  /** CIS often reads the URL of its BIG-IP from a Secret. Its partition then counts only here, because many clusters use `k8s`. */
  readonly #getOwnPartitions = once(() => {
    const { cisDeployments = [] } = this.rules.cluster.state;
    const withUnknownBigip = cisDeployments.filter(({ bigipHost }) => bigipHost === undefined);
    return new Set([
      ...this.input.ownPools.map(getPartition),
      ...collectCisPartitions(withUnknownBigip),
    ]);
  });

  readonly #getTemplatesByPool = once(() =>
    groupBy(this.rules.device.fqdnTemplates ?? [], ({ pool }) => pool),
  );
}
