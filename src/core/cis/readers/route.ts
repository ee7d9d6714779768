import { readField, readList, readPort, readText } from '../fields.ts';
import {
  applyToWebPorts,
  hasF5Annotation,
  qualifyService,
  type ResourceFields,
  type ResourceParts,
  readHost,
  readWeight,
} from '../reader.ts';

const CIS_ROUTER_NAME = 'F5 BIG-IP';

/** Reads an OpenShift Route. The result must not include `spec.tls`, which can contain a private key. */
export function readRoute({
  namespace,
  labels,
  annotations,
  spec,
  status,
}: ResourceParts): ResourceFields {
  const cisStatus = readList(status, 'ingress').findLast(
    (router) => readText(router, 'routerName') === CIS_ROUTER_NAME,
  );
  const rejection = readList(cisStatus, 'conditions').find(
    (condition) =>
      readText(condition, 'type') === 'Admitted' && readText(condition, 'status') === 'False',
  );

  const backends = [readField(spec, 'to'), ...readList(spec, 'alternateBackends')];
  const rules = backends.map((backend) => ({
    host: readHost(spec),
    path: readText(spec, 'path') ?? null,
    service: qualifyService(namespace, readText(backend, 'name')),
    servicePort: readPort(spec, 'port', 'targetPort'),
    ...readWeight(backend, backends.length),
  }));

  return {
    hasF5Sign: cisStatus !== undefined || 'f5type' in labels || hasF5Annotation(annotations),
    labels,
    statusError: rejection
      ? (readText(rejection, 'message') ?? readText(rejection, 'reason') ?? '')
      : undefined,
    rules: applyToWebPorts(rules, {
      hasTls: readText(spec, 'tls', 'termination') !== undefined,
      allowsHttp: readText(spec, 'tls', 'insecureEdgeTerminationPolicy') === 'Allow',
    }),
  };
}
