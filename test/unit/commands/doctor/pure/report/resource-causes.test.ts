import { expect, it } from 'vitest';
import { identifyCause } from '../../../../../../src/commands/doctor/pure/report/resource-causes.ts';
import type { Publication } from '../../../../../../src/core/cis/publication.ts';

const publication = { resource: { kind: 'VirtualServer', name: 'shop/web' } } as Publication;

it.each(['cis-unavailable', 'unknown'] as const)(
  'does not share the advice to start CIS with a partition that another cluster may serve: %s',
  (id) => {
    const identify = (contestedPartition: string | null) =>
      identifyCause({ publication, cause: { id, watchers: [], contestedPartition } });
    expect(identify('k8s')).not.toBe(identify(null));
  },
);
