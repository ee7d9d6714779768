// The output of doctor on the page about pool health.
import { ENDING, excerpt, matchCheck, matchParagraph, STATEMENT } from '../excerpt.mjs';
import { BIGIP_URL, runInShop } from '../recorded-shop.mjs';

const DOCTOR = `doctor --bigip ${BIGIP_URL}`;

const EMPTY_POOL = { recording: 'bad-wrong-service-port' };
const STALE_MEMBER = {
  monitors: { '10.244.1.10': 'unchecked', '10.244.2.10': 'unchecked', '10.244.2.9': 'unchecked' },
  silentAddresses: ['10.244.2.9'],
};
const STAGING_POOL = {
  monitors: { '10.244.1.10': 'up', '10.244.2.10': 'up' },
  extraPools: {
    '/staging/Shared/web_ui_80_shop': [{ address: '10.244.7.5', port: 8080, state: 'down' }],
  },
};

export async function captureExamples() {
  const emptyPool = await runInShop(DOCTOR, 2, EMPTY_POOL);
  const staleMember = await runInShop(DOCTOR, 2, STALE_MEMBER);
  const stagingPool = await runInShop(DOCTOR, 0, STAGING_POOL);
  return {
    'pool-empty': excerpt(emptyPool, ENDING),
    'pool-stale-member': excerpt(staleMember, matchParagraph('POOL'), STATEMENT),
    'pool-maybe-ours': excerpt(stagingPool, matchCheck('!', 'bigip-pools'), STATEMENT),
  };
}
