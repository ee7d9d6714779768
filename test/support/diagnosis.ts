// Runs the checks of `doctor`, and renders their advice as a run without flags prints it.

import { formatAdviceWithFlags } from '../../src/cli/suggested-command.ts';
import { diagnoseDerivedSite as diagnoseDerivedSiteAsData } from '../../src/commands/doctor/pure/derived/diagnose-derived.ts';
import {
  type Diagnosis,
  diagnose as diagnoseAsData,
  mapDiagnosisAdvice,
} from '../../src/commands/doctor/pure/diagnose.ts';
import type { Advice } from '../../src/core/model/advice.ts';

export function renderWithoutFlags(diagnosis: Diagnosis<Advice>): Diagnosis {
  return mapDiagnosisAdvice(diagnosis, (advice) => formatAdviceWithFlags(advice, {}));
}

export function diagnose(...args: Parameters<typeof diagnoseAsData>): Diagnosis {
  return renderWithoutFlags(diagnoseAsData(...args));
}

export function diagnoseDerivedSite(
  ...args: Parameters<typeof diagnoseDerivedSiteAsData>
): Diagnosis {
  return renderWithoutFlags(diagnoseDerivedSiteAsData(...args));
}
