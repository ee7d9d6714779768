// The output of doctor and doctor trace in the guides to checking a setup, tracing, publications and permissions.
import { BIGIP_URL, runInShop, WORKER_1_ROUTE } from '../recorded-shop.mjs';

const DOCTOR = `doctor --bigip ${BIGIP_URL}`;
const TRACE = `doctor trace http://shop.example.test --bigip ${BIGIP_URL}`;

const WORKER_3 = {
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'worker-3' },
  spec: { podCIDR: '10.244.3.0/24' },
  status: {
    addresses: [{ type: 'InternalIP', address: '192.0.2.13' }],
    conditions: [{ type: 'Ready', status: 'True' }],
  },
};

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

const VERDICT = /^Traffic is .*/m;
const matchCheckLine = (id) => new RegExp(`^  . ${id} .*`, 'm');
const matchParagraph = (start) => new RegExp(`^${start}(\\n?.)*`, 'm');

/** Returns the parts of the output that the patterns match, with `...` between them. */
function excerpt(output, ...patterns) {
  const parts = patterns.map((pattern) => {
    const match = pattern.exec(output);
    if (match === null) throw new Error(`${pattern} does not match this output:\n${output}`);
    return match[0];
  });
  return parts.join('\n...\n');
}

export async function captureExamples() {
  const missingLabel = await runInShop('doctor --only cis', 0, MISSING_LABEL);
  const missingRoute = await runInShop(DOCTOR, 2, MISSING_ROUTE);
  const newNode = await runInShop(DOCTOR, 2, NEW_NODE);
  const router = await runInShop(DOCTOR, 0, ROUTER);
  const hiddenPartition = await runInShop(DOCTOR, 2, HIDDEN_PARTITION);
  const deniedVirtualServers = await runInShop(DOCTOR, 0, DENIED_VIRTUAL_SERVERS);
  const brokenTrace = await runInShop(TRACE, 2, MISSING_ROUTE);

  return {
    'doctor-missing-label': excerpt(missingLabel, matchParagraph('Warning:'), VERDICT),
    'doctor-missing-route': excerpt(
      missingRoute,
      matchParagraph('POOL'),
      /^First failure:[\s\S]*?Impact.*/m,
      VERDICT,
    ),
    'doctor-new-node': excerpt(newNode, matchCheckLine('bigip-routes'), VERDICT),
    'doctor-router': excerpt(router, matchCheckLine('bigip-routes'), VERDICT),
    'doctor-hidden-partition': excerpt(hiddenPartition, matchParagraph('First failure:'), VERDICT),
    'doctor-denied-virtual-servers': excerpt(
      deniedVirtualServers,
      matchCheckLine('bigip-reachable'),
      matchCheckLine('cis-publications'),
      VERDICT,
    ),
    'trace-working': await runInShop(TRACE, 0, HEALTHY),
    'trace-missing-route': excerpt(brokenTrace, /^shop\/web-ui on[\s\S]*?Impact.*/m, /.*$/),
    'trace-missing-label': await runInShop(TRACE, 2, MISSING_LABEL),
  };
}
