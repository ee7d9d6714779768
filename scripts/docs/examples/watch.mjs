// The log and the status page of watch after a node has joined.
import { buildSiteRoute, WORKER_3 } from '../recorded-shop.mjs';
import { watchShop } from '../watched-shop.mjs';

const IN_SYNC = {
  monitors: { '10.244.1.10': 'up', '10.244.2.10': 'up' },
  routes: [buildSiteRoute(1), buildSiteRoute(2)],
};

/** Returns the text of the page from its verdict up to its list of checks, without the legend and the lines in small print. */
function convertPageToText(html) {
  return html
    .slice(html.indexOf('<div class="verdict'), html.indexOf('<h2>Checks'))
    .replace(/<(svg)[\s\S]*?<\/\1>|<(p|ul) class="(?:quiet|legend)[\s\S]*?<\/\2>/g, '')
    .replace(/<\/t[hd]><t[hd][^>]*>/g, ' | ')
    .replace(/<\/b><\/p><p>/g, ': ')
    .replace(/<h2>|<\/(?:h2|p|strong|tr)>/g, '\n')
    .replace(/<[^>]+>/g, '')
    .trim();
}

export function captureExamples() {
  return watchShop(IN_SYNC, async ({ cluster, waitForLine }) => {
    const [pageUrl] = /http:\S+/.exec(await waitForLine(/Serving the status page/));
    const lines = [await waitForLine(/Connected to bigip-1/), await waitForLine(/In sync/)];

    cluster.addObjects([WORKER_3]);
    lines.push(await waitForLine(/Created the route/), await waitForLine(/In sync/));

    const response = await fetch(pageUrl);
    return {
      'watch-log': lines.join('\n'),
      'watch-page': convertPageToText(await response.text()),
    };
  });
}
