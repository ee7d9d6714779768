import { expect, it } from 'vitest';
import { createSite, LEASE_KEY } from './files.ts';

const VXLAN = { Type: 'vxlan' };

async function savePlan(storedBackend: object, declaredBackend: object) {
  const site = createSite(storedBackend, declaredBackend);
  const diff = await site.run('diff', '--save', 'plan.json');
  expect(diff).toEndWith(2);
  return { site, diff };
}

it('shows a saved plan with its risks as diff printed it, although the store is unreadable', async () => {
  const { site, diff } = await savePlan(VXLAN, { ...VXLAN, VNI: 7 });
  site.write('store.json', '{');

  const [, ...planLines] = diff.stdout.split('\n').filter((line) => line !== '');
  const result = await site.run('show', 'plan.json');
  expect(result).toEndWith(0, { stdout: ['Requires --confirm site-a'] });
  expect(
    result.stdout
      .split('\n')
      .filter((line) => line !== '')
      .slice(2),
  ).toEqual(planLines);
  expect(result.stdout).not.toContain('edited');
  expect(JSON.parse((await site.run('show', 'plan.json', '-o', 'json')).stdout)).toMatchObject({
    kind: 'plan',
    site: 'site-a',
    changes: [{ action: 'update' }, { object: LEASE_KEY, status: 'pending' }],
    dangers: [expect.stringContaining('The VNI changes from 1 to 7')],
  });
});

it('shows the value that an edited plan would write, and warns about the edit', async () => {
  const { site } = await savePlan(VXLAN, VXLAN);
  site.write('plan.json', site.read('plan.json').replace('\\"10.1.10.245\\"', '\\"10.1.10.99\\"'));

  for (const format of ['table', 'json']) {
    const result = await site.run('show', 'plan.json', '-o', format);
    expect(result).toEndWith(0, { stdout: ['10.1.10.99', 'edited'] });
    expect(result.stdout).not.toContain('10.1.10.245');
  }
});

it('warns if the old value in a plan was edited', async () => {
  const { site } = await savePlan(VXLAN, { ...VXLAN, VNI: 7 });
  const plan = JSON.parse(site.read('plan.json'));
  plan.changes[0].liveValue = plan.changes[0].value;
  plan.changes[0].before = plan.changes[0].after;
  site.write('plan.json', JSON.stringify(plan));

  expect(await site.run('show', 'plan.json')).toEndWith(0, { stdout: ['edited'] });
});

it.each(['table', 'json'])('masks the PSK of a saved plan with -o %s', async (format) => {
  const { site } = await savePlan({ Type: 'ipsec', PSK: 's3cret'.repeat(20) }, VXLAN);
  expect(site.read('plan.json')).toContain('s3cret');

  const result = await site.run('show', 'plan.json', '-o', format);
  expect(result).toEndWith(0, { stdout: ['PSK'] });
  expect(result.stdout).not.toContain('s3cret');
});

it('says that a plan has no changes, without a claim about the live state', async () => {
  const site = createSite(VXLAN, VXLAN);
  await site.run('apply', '--yes');
  await site.run('diff', '--save', 'plan.json');

  expect(await site.run('show', 'plan.json')).toEndWith(0, {
    stdout: ['The plan has no changes.'],
  });
});
