import { expect, it } from 'vitest';
import { extractCisResources } from '../../../../src/providers/kubernetes/cis-resources.ts';
import { buildIngress } from '../../core/cis/cluster.ts';

it('counts only Ingresses as read if a partial export has no other resource', () => {
  const { unread } = extractCisResources([buildIngress('shop')], 'cluster.json');
  const unreadKinds = unread.map(({ kind }) => kind);

  expect(unreadKinds).toContain('VirtualServer');
  expect(unreadKinds).not.toContain('Ingress');
});
