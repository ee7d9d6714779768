import { listAllVirtualServers } from '../../../../core/model/bigip/device-state.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import { parseDestination } from '../../../../core/traffic/requests/destination.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { formatUrlHost } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { Report } from '../findings.ts';

const SCHEME_BY_PORT: Readonly<Record<string, string>> = { 80: 'http', 443: 'https' };

/** Formats the command that sends real requests to a pool, on an indented line of its own. */
export function formatProbeCommand(
  pool: Pool,
  traffic: Traffic,
  formatCommand: Report['formatCommand'],
): string {
  return `\n  ${formatCommand(`doctor trace ${quoteShellWord(chooseTarget(pool, traffic))} --probe`)}`;
}

/** Without a resource, only a URL makes `--probe` send requests instead of just connecting. */
function chooseTarget({ path }: Pool, { publications, device }: Traffic): string {
  if (publications.some(({ pools }) => pools.includes(path))) return path;

  const [url] = listAllVirtualServers(device)
    .filter(({ pool, isDisabled }) => pool === path && !isDisabled)
    .flatMap(({ destination = '' }) => {
      const { ip = '', port = '' } = parseDestination(destination) ?? {};
      const scheme = SCHEME_BY_PORT[port];
      return scheme ? `${scheme}://${formatUrlHost(ip)}/` : [];
    });
  return url ?? path;
}
