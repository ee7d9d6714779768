// Clients' connections go from the BIG-IP to a pod. A ping from a pod passes other firewall and NAT rules, so it cannot replace this test.

import { advise, citeCommand, ifSiteFile, onOwnLine } from '../model/advice.ts';

export const TMSH_PING_COMMAND = 'tmsh run util ping -c 3 POD-IP';

export const DOCTOR_PING_LINE = ifSiteFile(
  onOwnLine(citeCommand('doctor ping', 'POD-IP')),
  onOwnLine(citeCommand('doctor ping', 'POD-IP', '--bigip URL')),
);

/** A sentence without its full stop. */
export const PING_IN_TMSH = `Ping a pool member from the BIG-IP, with \`${TMSH_PING_COMMAND}\``;

export const PING_FROM_BIGIP = advise`${PING_IN_TMSH} or:${DOCTOR_PING_LINE}`;
