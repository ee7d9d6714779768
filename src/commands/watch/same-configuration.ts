import { isDeepStrictEqual } from 'node:util';
import type { ObservedBigip, ReadResult } from '../../core/model/state.ts';

/** Ignores the order of the routes, because `watch` appends each route that it creates, and a BIG-IP may list it elsewhere. */
export function isSameConfiguration(
  known: ReadResult<ObservedBigip>,
  current: ReadResult<ObservedBigip>,
): boolean {
  if (known.state === 'failed' && current.state === 'failed')
    return known.why.message === current.why.message;
  if (known.state !== 'read' || current.state !== 'read') return isDeepStrictEqual(known, current);
  const knownRoutes = known.value.device.routes;
  const { device } = current.value;
  if (knownRoutes.length !== device.routes.length) return false;

  const routesByPath = new Map(device.routes.map((route) => [route.path, route]));
  const routes = knownRoutes.map(({ path }) => routesByPath.get(path));
  const reordered = { ...current.value, device: { ...device, routes } };
  return isDeepStrictEqual(known, { ...current, value: reordered });
}
