import { describe } from 'vitest';
import { testRunningSite } from '../etcd/lease-losses/running-site/properties.ts';

describe('in a site with traffic', () => {
  testRunningSite(() => true);
});
