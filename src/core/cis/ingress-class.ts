import type { IngressClass } from '../model/cis-resource.ts';
import { readBoolean, readText } from './fields.ts';

/** The default of `--ingress-class`. */
export const DEFAULT_INGRESS_CLASS = 'f5';

export const CIS_INGRESS_CONTROLLER = 'f5.com/cntr-ingress-svcs';

const DEFAULT_CLASS_ANNOTATION = 'ingressclass.kubernetes.io/is-default-class';

export function readIngressClass(object: unknown): IngressClass | null {
  const name = readText(object, 'metadata', 'name');
  if (name === undefined) return null;
  return {
    name,
    controller: readText(object, 'spec', 'controller') ?? '',
    isDefault: readBoolean(object, 'metadata', 'annotations', DEFAULT_CLASS_ANNOTATION) ?? false,
  };
}
