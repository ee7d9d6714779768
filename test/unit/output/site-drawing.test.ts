import { describe, expect, it } from 'vitest';
import { drawAddressMaps } from '../../../src/output/doctor/html/map-drawing.ts';
import { renderAdviceHtml } from '../../../src/output/doctor/html/page.ts';
import { drawSite } from '../../../src/output/doctor/html/site-drawing.ts';
import { diagnoseHaSite, type HaSiteOptions } from '../doctor/ha-site.ts';
import { diagnoseSite } from '../doctor/observations.ts';

/** Returns the boxes as `status name`, nodes first, and the status of each line, node by node. */
function draw(options: HaSiteOptions) {
  const { text } = drawSite(diagnoseHaSite(options));
  const boxes = text.matchAll(/class="box (\w+)"><p class="name"><b>.<\/b> ([^<]*)/g);
  return {
    text,
    boxes: [...boxes].map(([, status, name]) => `${status} ${name}`),
    lines: [...text.matchAll(/class="link (\w+)"/g)].map(([, status]) => status).join(' '),
  };
}

const HEALTHY_UNITS = ['pass bigip-1 (active)', 'pass bigip-2 (standby)'];

describe.each(['vxlan', 'static-routes'] as const)('the site diagram in %s mode', (mode) => {
  it('is green for a healthy site', () => {
    expect(draw({ mode, nodeCount: 2 })).toMatchObject({
      boxes: ['pass 10.1.10.11', 'pass 10.1.10.12', ...HEALTHY_UNITS],
      lines: 'pass pass pass pass',
    });
  });

  it('marks only an unreachable node and its lines as failed', () => {
    expect(draw({ mode, lostNodes: [12] })).toMatchObject({
      boxes: ['fail 10.1.10.12', 'pass 10.1.10.11', 'pass 10.1.10.13', ...HEALTHY_UNITS],
      lines: 'fail fail pass pass pass pass',
    });
  });

  it('marks only the lines of a unit without routes as failed', () => {
    const { boxes, lines } = draw({ mode, nodeCount: 2, standby: 'without routes' });
    expect(lines).toBe('pass fail pass fail');
    expect(boxes.slice(-2)).toEqual(['pass bigip-1 (active)', 'fail bigip-2 (standby)']);
  });

  it('shows the lines of an unreadable unit as not checked', () => {
    expect(draw({ mode, nodeCount: 1, standby: 'unreadable' })).toMatchObject({
      boxes: ['pass 10.1.10.11', 'pass bigip-1 (active)', 'fail bigip-2'],
      lines: 'pass skip',
    });
  });

  it('lists failures first and collapses the healthy nodes of a large site', () => {
    expect(draw({ mode, nodeCount: 200, lostNodes: [150] }).boxes).toEqual([
      'fail 10.1.10.150',
      'pass 199 nodes reachable',
      ...HEALTHY_UNITS,
    ]);
  });

  it('collapses failed nodes beyond the first eight', () => {
    const { boxes } = draw({ mode, nodeCount: 200, standby: 'without routes' });
    expect(boxes.slice(7, -2)).toEqual(['fail 10.1.10.18', 'fail 192 more nodes unreachable']);
  });

  it('shows pod subnets, and VTEPs only with a tunnel', () => {
    const { text } = draw({ mode });
    expect(text).toContain('>Pods 10.244.11.0/24<');
    expect(/VTEP|MAC/.test(text)).toBe(mode === 'vxlan');
  });
});

it('shows the IP of a node whose name is known', () => {
  expect(drawSite(diagnoseSite()).text).toContain(
    ' node-12</p><p class="quiet">Node IP 10.1.10.12<',
  );
});

it('draws the address map only for flannel', () => {
  const diagnosis = diagnoseHaSite({ mode: 'static-routes' });
  expect(drawAddressMaps(diagnosis)).toHaveLength(1);
  expect(drawAddressMaps({ ...diagnosis, site: { ...diagnosis.site, cni: 'calico' } })).toEqual([]);
});

it('renders the commands in advice as a preformatted block', () => {
  expect(renderAdviceHtml('Run:\n  echo <a>\n    b\nThen wait.').text).toBe(
    '<div><p>Run:</p><pre><code>echo &lt;a&gt;</code>\n<code>  b</code></pre><p>Then wait.</p></div>',
  );
});
