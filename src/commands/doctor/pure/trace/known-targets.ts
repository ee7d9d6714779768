// Lists the names that `doctor trace` accepts, both to resolve a target and to suggest one.

import { listReadItems } from '../../../../core/model/reading.ts';
import type { ObservedState } from '../../../../core/model/state.ts';
import type { Diagnosis } from '../diagnose.ts';

export interface NamedObject {
  readonly path: string;
  readonly destination?: string;
}

export function listServiceNames({ services, serviceSlices }: ObservedState): string[] {
  return [
    ...listReadItems(services).map(({ name }) => name),
    ...listReadItems(serviceSlices).map(({ service }) => service),
  ];
}

export function listPaths(objects: readonly NamedObject[]): string[] {
  return [...new Set(objects.map(({ path }) => path))];
}

/** The parts of a diagnosis in which a target is searched, apart from the BIG-IPs. */
export type TargetSources = Pick<Diagnosis, 'observed' | 'publications' | 'cisResources'>;
