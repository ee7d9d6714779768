import { describe } from 'vitest';
import { testRunningSite } from './properties.ts';

// test/release/ also plays the other edits with BIG-IPs that `watch` cannot read.
describe('in a site with traffic', () => {
  testRunningSite(({ access, edit }) => access === 'full access' || edit.name === 'a mistyped IP');
});
