import { type Address, addressBitLength, type Family, type Subnet } from './address.ts';

/** The subnets of one size. A prefix is the part of an address before its host bits. */
interface SubnetGroup<Value> {
  readonly hostBits: bigint;
  readonly valueByPrefix: Map<bigint, Value>;
}

/** Maps subnets to values, for longest prefix matching. A lookup takes one step for each prefix length in the table. */
export class PrefixTable<Value> {
  /** The group with the longest prefix comes first. */
  readonly #groupsByFamily: Record<Family, SubnetGroup<Value>[]> = { 4: [], 6: [] };

  /** Adds a subnet or replaces its value. The host bits of its base address are ignored. */
  set({ family, base, length }: Subnet, value: Value): void {
    const groups = this.#groupsByFamily[family];
    const hostBits = BigInt(addressBitLength(family) - length);
    let group = groups.find((candidate) => candidate.hostBits === hostBits);
    if (group === undefined) {
      group = { hostBits, valueByPrefix: new Map() };
      groups.push(group);
      groups.sort((a, b) => Number(a.hostBits - b.hostBits));
    }
    group.valueByPrefix.set(base >> hostBits, value);
  }

  /** Returns the eligible value with the most specific subnet that contains the address. */
  findLongestMatch(
    address: Address,
    isEligible: (value: Value) => boolean = () => true,
  ): Value | undefined {
    for (const { hostBits, valueByPrefix } of this.#groupsByFamily[address.family]) {
      const value = valueByPrefix.get(address.value >> hostBits);
      if (value !== undefined && isEligible(value)) return value;
    }
    return undefined;
  }
}
