/** flannel-bigip shrinks its pages when a BIG-IP is slow, so a page can start at any offset. */
import { getCollectionItems, getStringField } from '../../src/providers/bigip/objects.ts';
import { TM_URL } from '../../src/providers/bigip/urls.ts';
import { type Assumption, confirmed, confirmedIf, notTestable, refuted } from './assumption.ts';
import { createRoute, NODE } from './network.ts';
import { nameObject, PARTITION } from './partition.ts';

const ROUTES_URL = `${TM_URL}/net/route?$select=fullPath`;
const ROUTE_NAMES = ['page-0', 'page-1', 'page-2', 'page-3', 'page-4'];
const PAGES = [
  { top: 2, skip: 0 },
  { top: 2, skip: 2 },
  { top: 2, skip: 3 },
  { top: 3, skip: 1 },
];

export const PAGING_ASSUMPTION: Assumption = {
  id: 'paging-with-select',
  statement: 'Paging works with `$select`, and with a `$skip` that is not a multiple of `$top`',
  creates: ROUTE_NAMES.map((name) => nameObject('net/route', name)),
  async prepare({ partition }) {
    for (const [index, name] of ROUTE_NAMES.entries())
      await createRoute(partition, name, `198.51.100.${16 * index}/28`, NODE.ip);
  },
  async test({ client }) {
    // `client.list` would choose the pages itself.
    const listPaths = async (url: string) =>
      getCollectionItems(await client.get(url)).map((route) => getStringField(route, 'fullPath'));

    const allPaths = await listPaths(ROUTES_URL);
    if (new Set(allPaths).size < ROUTE_NAMES.length) {
      return refuted('The list with `$select` does not name all test routes.');
    }

    const failures: string[] = [];
    for (const { top, skip } of PAGES) {
      const query = `$top=${top}&$skip=${skip}`;
      const paths = await listPaths(`${ROUTES_URL}&${query}`);
      if (paths.join() === allPaths.slice(skip, skip + top).join()) continue;
      // The report gives positions instead of paths, because the list includes other routes of the BIG-IP.
      const offsets = paths.slice(0, ROUTE_NAMES.length).map((path) => allPaths.indexOf(path));
      failures.push(`\`${query}\` returned ${paths.length} routes, at [${offsets.join(', ')}].`);
    }

    if (failures.length === 0) return confirmed();
    const hasListChanged = (await listPaths(ROUTES_URL)).join() !== allPaths.join();
    return hasListChanged
      ? notTestable('The list of routes changed during the test.')
      : refuted(failures.join(' '));
  },
};

export const TOTAL_ITEMS_ASSUMPTION: Assumption = {
  ...PAGING_ASSUMPTION,
  id: 'total-items',
  statement: '`totalItems` counts only the objects that a filtered list returns',
  async test({ client }) {
    const reply = await client.get(
      `${TM_URL}/net/route?$filter=partition+eq+${PARTITION}&$top=100&$skip=0`,
    );
    const total = reply?.['totalItems'];
    if (total === undefined) return notTestable('The reply has no `totalItems`.');

    const count = getCollectionItems(reply).length;
    return confirmedIf(total === count, `The list has ${count} routes, but counts ${total}.`);
  },
};
