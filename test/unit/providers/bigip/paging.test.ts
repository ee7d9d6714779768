import { describe, expect, it } from 'vitest';
import type { HttpRequest, Transport } from '../../../../src/core/model/transport.ts';
import { DeviceClient } from '../../../../src/providers/bigip/client.ts';
import { collectionUrl, POLICIES_URL, POOLS_URL } from '../../../../src/providers/bigip/urls.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const ROUTES_URL = collectionUrl('route');

const createNames = (count: number, prefix = 'm') =>
  Array.from({ length: count }, (_, index) => `${prefix}-${String(index).padStart(4, '0')}`);

/** Returns the names on a page, `hang` for no response, or an HTTP status. */
type Responder = (skip: number, top: number) => readonly string[] | 'hang' | number;

/** Connects a client to a BIG-IP in memory. `pageSizes` records the `$top` of each request. */
function connect(respond: Responder, replyDelayMs = 0) {
  const clock = new FakeClock();
  const pageSizes: number[] = [];
  async function sendHttpRequest(url: string, { signal }: HttpRequest) {
    const query = new URL(url).searchParams;
    const top = Number(query.get('$top'));
    pageSizes.push(top);
    const page = respond(Number(query.get('$skip')), top);
    if (page === 'hang') {
      await new Promise((_, reject) =>
        signal.addEventListener('abort', () => reject(signal.reason)),
      );
    }
    if (replyDelayMs > 0) await clock.sleep(replyDelayMs);
    const items = Array.isArray(page) ? page.map((fullPath) => ({ fullPath })) : [];
    const statusCode = typeof page === 'number' ? page : 200;
    return { statusCode, headers: {}, body: [Buffer.from(JSON.stringify({ items }))] };
  }
  const client = new DeviceClient({
    ...{ url: 'https://127.0.0.1', user: 'user', password: 'password', timeout: 10_000, clock },
    ...{ ca: null, fingerprint: null, insecure: false },
    transport: { sendHttpRequest } as unknown as Transport,
  });

  async function listNames(path: string): Promise<unknown[]> {
    const [objects] = await Promise.all([client.list(path), clock.advance(600_000)]);
    return objects.map(({ fullPath }) => fullPath);
  }
  return { client, clock, listNames, pageSizes };
}

describe.each([
  ['pools', POOLS_URL],
  ['routes', ROUTES_URL],
])('a list of %s', (_, path) => {
  type Edit = (names: string[], request: number) => unknown;
  it.each<[string, Edit]>([
    ['one is deleted', (names, request) => request === 2 && names.shift()],
    ['one is deleted before every page', (names) => names.shift()],
    ['the last one read is deleted', (names, request) => request === 2 && names.splice(99, 401)],
    ['most are deleted', (names, request) => request === 2 && names.splice(0, 1_150)],
    ['one is created before every page', (names, request) => names.unshift(`a-${request}`)],
    [
      'many are created',
      (names, request) => request === 2 && names.unshift(...createNames(600, 'a')),
    ],
    [
      'one is deleted and another created',
      (names, request) => request === 2 && names.shift() && names.push('z'),
    ],
  ])('has every lasting object once if %s', async (_, edit) => {
    const original = createNames(1_200);
    const names = [...original];
    const { listNames, pageSizes } = connect((skip, top) => {
      edit(names, pageSizes.length);
      return names.slice(skip, skip + top);
    });

    const listed = await listNames(path);
    const listedSet = new Set(listed);
    expect(names.filter((name) => original.includes(name) && !listedSet.has(name))).toEqual([]);
    expect(listed).toHaveLength(listedSet.size);
  });

  it.each([0, 1, 99])('takes one request for %i objects', async (count) => {
    const { listNames, pageSizes } = connect(() => createNames(count));
    expect(await listNames(path)).toHaveLength(count);
    expect(pageSizes).toHaveLength(1);
  });

  it.each([100, 500, 700])('has all %i objects if the BIG-IP ignores paging', async (count) => {
    expect(await connect(() => createNames(count)).listNames(path)).toHaveLength(count);
  });

  it('fails if the BIG-IP always returns the first page', async () => {
    await expect(connect((_, top) => createNames(top)).listNames(path)).rejects.toMatchObject({
      kind: 'incomplete-list',
    });
  });

  it('fails if all objects keep being replaced', async () => {
    const { listNames, pageSizes } = connect((_, top) => createNames(top, `${pageSizes.length}`));
    await expect(listNames(path)).rejects.toMatchObject({ kind: 'incomplete-list' });
  });
});

describe('the page size', () => {
  const names = createNames(60);

  it.each(['hang', 504] as const)(
    'of pools is halved after %s, and remembered',
    async (failure) => {
      const { client, listNames, pageSizes } = connect((skip, top) =>
        top > 30 ? failure : names.slice(skip, skip + top),
      );
      expect(await listNames(POOLS_URL)).toEqual(names);
      expect(pageSizes.splice(0)).toEqual([100, 50, 25, 25, 25]);

      client.clearCache();
      expect(await listNames(POOLS_URL)).toEqual(names);
      expect(pageSizes).toEqual([25, 25, 25]);
    },
  );

  it('can shrink in the middle of a list', async () => {
    const manyNames = createNames(180);
    const { listNames, pageSizes } = connect((skip, top) =>
      skip > 0 && top > 50 ? 'hang' : manyNames.slice(skip, skip + top),
    );
    expect(await listNames(POOLS_URL)).toEqual(manyNames);
    expect(pageSizes).toEqual([100, 100, 50, 50]);
  });

  it('stops shrinking at 10 pools, and the read then fails', async () => {
    const { listNames, pageSizes } = connect(() => 'hang');
    await expect(listNames(POOLS_URL)).rejects.toMatchObject({ kind: 'timeout' });
    expect(pageSizes).toEqual([100, 50, 25, 12, 10]);
  });

  it('of any other list shrinks too, and the error then names the request', async () => {
    const { client, listNames, pageSizes } = connect((_, top) => (top > 0 ? 'hang' : []));
    await client.open();
    await client.version();
    pageSizes.length = 0;

    await expect(listNames(ROUTES_URL)).rejects.toThrow(
      'The BIG-IP at 127.0.0.1 did not respond to GET /mgmt/tm/net/route in time.',
    );
    expect(pageSizes).toEqual([500, 100, 50, 25, 12, 10]);
  });

  it('grows back after a BIG-IP that had stalled is fast again', async () => {
    let isStalled = true;
    const { clock, listNames, pageSizes } = connect(() => (isStalled ? 'hang' : ['route']));
    await expect(listNames(ROUTES_URL)).rejects.toMatchObject({ kind: 'timeout' });
    isStalled = false;
    pageSizes.length = 0;

    await clock.advance(900_000);
    for (let poll = 0; poll < 7; poll++) await listNames(ROUTES_URL);
    expect(pageSizes).toEqual([20, 40, 80, 160, 320, 500, 500]);
  });

  it('does not grow back while the pages are slow', async () => {
    const { listNames, pageSizes } = connect((_, top) => (top > 50 ? 'hang' : ['pool']), 20_000);
    for (let poll = 0; poll < 4; poll++) await listNames(POOLS_URL);
    expect(pageSizes).toEqual([100, 50, 50, 50, 50]);
  });

  it('stays the same while the BIG-IP is busy', async () => {
    const { listNames, pageSizes } = connect(() => (pageSizes.length < 3 ? 503 : names));
    expect(await listNames(POOLS_URL)).toEqual(names);
    expect(pageSizes).toEqual([100, 100, 100]);
  });
});

describe('a list of policies', () => {
  it('is read in pages of 100', async () => {
    const names = createNames(150);
    const { client, pageSizes } = connect((skip, top) => names.slice(skip, skip + top));
    expect(await client.listIfAvailable(POLICIES_URL)).toHaveLength(150);
    expect(pageSizes).toEqual([100, 100]);
  });

  it('is given up after one timeout, and requested again five minutes later in smaller pages', async () => {
    const { client, clock, pageSizes } = connect((_, top) => (top > 50 ? 'hang' : ['policy']));
    const [policies] = await Promise.all([
      client.listIfAvailable(POLICIES_URL),
      clock.advance(60_000),
    ]);
    expect(policies).toBeNull();
    expect(await client.listIfAvailable(POLICIES_URL)).toBeNull();

    await clock.advance(300_000);
    expect(await client.listIfAvailable(POLICIES_URL)).toHaveLength(1);
    expect(pageSizes).toEqual([100, 50]);
  });

  it('is requested again at once after the BIG-IP was busy', async () => {
    const { client, pageSizes } = connect(() => (pageSizes.length === 1 ? 503 : ['policy']));
    expect(await client.listIfAvailable(POLICIES_URL)).toBeNull();
    expect(await client.listIfAvailable(POLICIES_URL)).toHaveLength(1);
  });
});
