import { expect, test } from 'vitest';
import { stripUnusedLabels } from '../../../../src/core/cis/used-labels.ts';
import { loadRecording } from '../../../support/cis/recordings.ts';
import { buildCluster } from './cluster.ts';

test('keeps only the labels that CIS or an IngressLink selects by', () => {
  const { deployments, resources } = buildCluster(loadRecording('ok-ingresslink').objects);
  const labels = { f5cr: 'true', app: 'gate', owner: 'alice' };
  expect(stripUnusedLabels([{ labels }], deployments, resources.resources)).toEqual([
    { labels: { f5cr: 'true', app: 'gate' } },
  ]);
});
