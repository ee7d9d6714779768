import { existsSync } from 'node:fs';
import path from 'node:path';

/** The Helm chart's pause file is a key of its ConfigMap, so it lies beside the site file, and the user cannot delete it in the pod. */
export const CHART_PAUSE_FILE_NAME = 'paused-by-helm';

/** The kustomization's pause file lies in `XDG_STATE_HOME`, the pod's only writable folder. */
const KUSTOMIZATION_PAUSE_FILE_NAME = 'paused';

/** Returns whether this command runs in a pod of the chart or the kustomization while `watch` is paused there. */
export function isWatchPausedInPod(siteFolder: string, stateHome: string | undefined): boolean {
  if (existsSync(path.join(siteFolder, CHART_PAUSE_FILE_NAME))) return true;
  return stateHome ? existsSync(path.join(stateHome, KUSTOMIZATION_PAUSE_FILE_NAME)) : false;
}
