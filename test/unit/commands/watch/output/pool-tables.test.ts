import { describe, expect, it } from 'vitest';
import { renderWatchPage } from '../../../../../src/commands/watch/output/watch-page.ts';
import { diagnose } from '../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  members,
  observeApplications,
  service,
  WEB_PODS,
} from '../../doctor/pure/application-site.ts';
import { buildClusterSite, flannelNode } from '../../doctor/pure/node-cluster.ts';

function renderPage(parts: ApplicationParts): string {
  return renderWatchPage({
    diagnosis: diagnose(observeApplications(parts)),
    since: new Map(),
    conditions: [],
    restored: [],
    autoReload: true,
    now: new Date(0),
  });
}

/** Returns the rows of each table of pools, with `|` between the cells. */
function readPoolTables(page: string): string[][] {
  return [...page.matchAll(/<table class="pools">.*?<tbody>(.*?)<\/tbody>/g)].map(([, body = '']) =>
    body.split('</tr>').flatMap((row) => row.replace(/(<[^>]+>)+/g, '|').slice(1, -1) || []),
  );
}

describe('the pools on the status page', () => {
  const WEB_ROW = /^\/k8s\/Shared\/web_8080_shop\|shop\/web\|.*\|2\/2\|✓ No problem$/;

  it('are listed for a healthy site', () => {
    const page = renderPage({ device: { members: members(WEB_PODS, 'up') } });
    expect(readPoolTables(page)).toEqual([[expect.stringMatching(WEB_ROW)]]);
  });

  it('come before the diagram if they have a problem, and otherwise after it', () => {
    const page = renderPage({
      services: [service('web', WEB_PODS), service('api', ['10.244.13.2'])],
      device: { members: members(WEB_PODS, 'up'), emptyPools: ['/k8s/Shared/api_8080_shop'] },
    });
    expect(page.split('class="site"').map(readPoolTables)).toEqual([
      [[expect.stringMatching(/\|shop\/api\|.*\|✗ The pool is empty, but 1 pod is ready$/)]],
      [[expect.stringMatching(WEB_ROW)]],
    ]);
  });

  it('are blamed on NotReady nodes in the headline if their pods were lost with them', () => {
    const page = renderPage({
      nodes: [11, 12, 13].map((n) => flannelNode(n, { isReady: n === 13 })),
      services: [service('web', [])],
      device: { members: members(WEB_PODS, 'down') },
    });
    expect(page).toContain('Traffic is lost. 2 of 3 nodes are NotReady</strong>');
  });

  it('leave the page small in an outage of 1,000 nodes and 400 pools', () => {
    const formatOctets = (n: number) => `${32 + (n >> 8)}.${n & 255}`;
    const nodes = Array.from({ length: 1000 }, (_, n) =>
      flannelNode(
        n,
        { podCIDRs: [`10.${formatOctets(n)}.0/24`] },
        { ip: `172.${formatOctets(n)}.1` },
      ),
    );
    const services = Array.from({ length: 400 }, (_, n) =>
      service(`app${n}`, [`10.${formatOctets(n % 256)}.${2 + (n >> 8)}`]),
    );
    const downMembers = services.flatMap(({ pods }, n) =>
      members(pods, 'down', { pool: `/k8s/Shared/app${n}_8080_shop` }),
    );
    const site = buildClusterSite({
      network: { Network: '10.32.0.0/11', Backend: { Type: 'host-gw' } },
    });

    const page = renderPage({
      site,
      nodes,
      services,
      device: { routes: [], members: downMembers },
    });

    expect(readPoolTables(page).map((rows) => rows.length)).toEqual([5, 100]);
    expect(page).toContain('395 more pools have a problem.');
    expect(page).toContain('1000 of 1000 nodes are unreachable from bigip-1');
    expect(page.length).toBeLessThan(60_000);
  });
});
