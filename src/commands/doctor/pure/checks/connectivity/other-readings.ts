// A healthy and a broken site can give the same observations. The result then stays a failure or a warning, and the advice also gives the
// harmless explanation, and says how to tell the two apart.

import { type Advice, advise } from '../../../../../core/model/advice.ts';
import type { Application } from '../../../../../core/traffic/applications.ts';
import { allowsDirectReturn } from '../../../../../core/traffic/pools/pool-usage.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import type { CheckContext } from '../../check-context.ts';
import { suggestRealRequests } from '../../fixes/probe-command.ts';
import { isServedByLowerPriority } from '../../report/application-wording.ts';
import { formatPools } from './pool-members.ts';
import { suggestIgnoringPools } from './possible-pools.ts';

/** Returns a paragraph for each harmless reading that fits some of the applications. */
export function describeOtherReadings(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): Advice[] {
  const paragraphs: Advice[] = [];
  const addProbeReading = (matches: (application: Application) => boolean, text: string) => {
    const pool = applications.find(matches)?.pool;
    if (pool === undefined) return;
    paragraphs.push(advise`${text} To find out, ${suggestRealRequests(pool, traffic)}`);
  };

  addProbeReading(
    isServedByLowerPriority,
    'Either the pods have failed and clients get a sorry page, or this cluster was drained on purpose and another site serves them.',
  );
  addProbeReading(
    ({ problem }) => problem === 'wrong-port',
    'Either the requests fail, or the pods also listen on a port that their Service does not list.',
  );
  addProbeReading(
    ({ problem }) => problem === 'unused-node-port',
    'Either the requests fail, or a process on the nodes listens on that port.',
  );
  addProbeReading(
    (application) => mayNeedNoReply(application) && !hasDirectReturn(application),
    'Either requests fail, or the packets belong to connections that have ended, as when the BIG-IP resets idle ones.',
  );
  addProbeReading(
    (application) => mayNeedNoReply(application) && hasDirectReturn(application),
    'Either requests fail, or the packets come through the virtual server that does not translate addresses, whose replies bypass the BIG-IP.',
  );

  const areServicesKnown = traffic.cluster.state.services.state === 'read';
  const orphanedPaths = applications
    .filter(({ pool, loss }) => areServicesKnown && pool.service === null && loss === 'all')
    .map(({ pool }) => pool.path);
  if (orphanedPaths.length > 0) {
    paragraphs.push(
      advise`No Service belongs to ${formatPools(orphanedPaths)}. Either the application is broken, or it was uninstalled and its pool and virtual server are left over. Such a pool can be deleted or ignored. ${suggestIgnoringPools(orphanedPaths, context)}`,
    );
  }
  return paragraphs;
}

function mayNeedNoReply({ problem, loss }: Application): boolean {
  return problem === 'one-way' && loss === null;
}

function hasDirectReturn({ pool }: Application): boolean {
  return pool.virtualServers.some(allowsDirectReturn);
}
