import { expect, it } from 'vitest';
import { formatPingReport } from '../../../../../src/commands/doctor/output/ping.ts';
import { detectStyle } from '../../../../../src/io/output/terminal/style.ts';

it('marks only a destination without pings as not tested', () => {
  const ping = {
    from: 'bigip-1',
    isPod: false,
    size: 84,
    sent: 1,
    received: 1,
    said: null,
    moved: null,
  };
  const destinations = [
    { name: '10.244.1.5', address: '10.244.1.5', pings: [ping] },
    { name: 'bigip-1', address: '10.244.100.1', pings: [] },
  ];
  const report = formatPingReport(destinations, [], detectStyle({ isTTY: false }, {}));

  const [podSection, bigipSection] = report.split('\n\n');
  expect(podSection).not.toContain('Not tested');
  expect(bigipSection).toContain('Not tested');
});
