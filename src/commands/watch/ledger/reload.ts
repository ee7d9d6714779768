import { type BigIp, hasPodRoutes } from '../../../core/site/site.ts';
import type { Ledger } from './ledger.ts';

/**
 * Copies what reads of the pools have shown into the ledger of a reloaded site file, because the next read may fail. The history of the
 * subnets starts over, because the file may now name another cluster.
 */
export function inheritPoolEvidence(ledger: Ledger, previous: Ledger): void {
  if (ledger.site.name !== previous.site.name) return;
  const isSameDevice = ({ name, management }: BigIp) =>
    previous.site.bigips.some(
      (bigip) => bigip.name === name && bigip.management?.url === management?.url,
    );

  for (const { name } of ledger.site.bigips.filter(hasPodRoutes).filter(isSameDevice)) {
    const { lastPools } = previous.getBigip(name);
    if (lastPools) ledger.getBigip(name).lastPools = lastPools;
    for (const [key, risk] of previous.shownRisks)
      if (risk.place === name) ledger.shownRisks.set(key, risk);
  }
}
