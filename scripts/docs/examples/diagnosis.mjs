// The output of doctor and doctor trace in the guide to diagnosis and in the reference.

import { serviceOf } from '../../../test/support/kubernetes/services.ts';
import { sliceOf } from '../../../test/support/kubernetes/slices.ts';
import { ingressOf } from '../../../test/support/kubernetes/web-routes.ts';
import { ENDING, excerpt, matchCheck, matchParagraph, STATEMENT, VERDICT } from '../excerpt.mjs';
import { BIGIP_URL, runInShop, WORKER_1_ROUTE, WORKER_3 } from '../recorded-shop.mjs';

const DOCTOR = `doctor --bigip ${BIGIP_URL}`;
const TRACE = `doctor trace http://shop.example.test --bigip ${BIGIP_URL}`;
const TRACE_CART = `doctor trace https://shop.example.test/cart --bigip ${BIGIP_URL}`;

const HEALTHY = { monitors: { '10.244.1.10': 'up', '10.244.2.10': 'up' } };
const MISSING_LABEL = { recording: 'bad-no-f5cr-label' };
const MISSING_ROUTE = {
  routes: [WORKER_1_ROUTE],
  monitors: { '10.244.1.10': 'up', '10.244.2.10': 'down' },
};
const NEW_NODE = { ...HEALTHY, extraObjects: [WORKER_3] };
const ROUTER = { ...HEALTHY, routes: [{ name: 'default', network: 'default', gw: '192.0.2.1' }] };
const HIDDEN_PARTITION = { ...HEALTHY, restrictions: { partitions: ['Common'] } };
const DENIED_VIRTUAL_SERVERS = { ...HEALTHY, restrictions: { deniedPaths: ['ltm/virtual'] } };
const UNREADY_POD = {
  addresses: ['10.244.1.30'],
  nodeName: 'worker-1',
  targetRef: { kind: 'Pod' },
  conditions: { ready: false },
};
const BROKEN_BEHIND_INGRESS = {
  recording: 'ok-ingresslink',
  extraObjects: [
    ingressOf({ '/cart': 'cart' }, { address: '198.51.100.25' }),
    serviceOf('cart'),
    { ...sliceOf('cart', {}), endpoints: [UNREADY_POD] },
  ],
};

export async function captureExamples() {
  const missingLabel = await runInShop('doctor --only cis', 0, MISSING_LABEL);
  const missingRoute = await runInShop(DOCTOR, 2, MISSING_ROUTE);
  const newNode = await runInShop(DOCTOR, 2, NEW_NODE);
  const router = await runInShop(`${DOCTOR} --verbose`, 0, ROUTER);
  const hiddenPartition = await runInShop(DOCTOR, 2, HIDDEN_PARTITION);
  const deniedVirtualServers = await runInShop(DOCTOR, 0, DENIED_VIRTUAL_SERVERS);
  const brokenTrace = await runInShop(TRACE, 2, MISSING_ROUTE);
  const ingressTrace = await runInShop(TRACE_CART, 2, BROKEN_BEHIND_INGRESS);

  const livedIn = await runInShop(DOCTOR, 2, { recording: 'lived-in-crash-outage' });

  return {
    'doctor-missing-label': excerpt(missingLabel, ENDING),
    'doctor-taken-address': excerpt(
      await runInShop(DOCTOR, 0, { recording: 'later-address-taken' }),
      ENDING,
    ),
    'doctor-lived-in': excerpt(
      livedIn,
      /^150 other[\s\S]*?payments\/checkout(\n {2}.*)*/m,
      /^! cis-publications: No CIS watches this VirtualServer.*(\n {2}.*)*/m,
      ENDING,
    ),
    'doctor-missing-route': excerpt(missingRoute, /^POOL[\s\S]*?caused by.*/m, ENDING),
    'doctor-new-node': excerpt(newNode, ENDING),
    'doctor-router': excerpt(router, /^ {2}✓ bigip-routes .*(\n {4}.*)*/m, STATEMENT),
    'doctor-hidden-partition': excerpt(hiddenPartition, ENDING),
    'doctor-denied-virtual-servers': excerpt(
      deniedVirtualServers,
      matchCheck('!', 'bigip-reachable'),
      matchCheck('–', 'cis-publications'),
      STATEMENT,
    ),
    'trace-working': await runInShop(TRACE, 0, HEALTHY),
    'trace-missing-route': excerpt(brokenTrace, /^shop\/web-ui on[\s\S]*?Impact.*/m, VERDICT),
    'trace-behind-ingress-excerpt': excerpt(ingressTrace, matchParagraph('Behind the'), VERDICT),
    'trace-without-bigip': await runInShop('doctor trace shop/web-ui', 2),
  };
}
