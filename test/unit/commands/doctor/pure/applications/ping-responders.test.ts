import { expect, it } from 'vitest';
import { diagnoseApplications, members, service } from '../application-site.ts';

const WEB_PODS = ['11', '12', '13'].flatMap((node) => [`10.244.${node}.2`, `10.244.${node}.3`]);
const DNS_PODS = ['10.244.11.9', '10.244.12.9'];

function report(replyingIPs: readonly string[]): string {
  return diagnoseApplications({
    services: [
      service('web', WEB_PODS),
      service('dns', DNS_PODS, { name: 'kube-system/kube-dns' }),
    ],
    device: { members: members(WEB_PODS, 'down') },
    pings: { answers: Object.fromEntries(replyingIPs.map((ip) => [ip, true])) },
  }).text;
}

it('names the Service and the nodes that answered if no member did', () => {
  const text = report(DNS_PODS);
  expect(text).toContain('but pods of kube-system/kube-dns on node-11, node-12 answer pings');
  expect(text).not.toContain('The pods on node-11, node-12, node-13 answer pings');
});

it('names the members that answered if only some did', () => {
  expect(report(['10.244.11.2', ...DNS_PODS])).toContain('fail, but 10.244.11.2 answers pings');
});

it('says that the pods answer pings if all of them did', () => {
  expect(report(WEB_PODS)).toContain('The pods on node-11, node-12, node-13 answer pings');
});

it('says that nothing responds if no ping was answered', () => {
  expect(report([])).toContain('Nothing responds on node-11, node-12, node-13');
});
