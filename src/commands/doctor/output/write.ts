import type { Advice } from '../../../core/model/advice.ts';
import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import { abridgeDiagnosis, type Diagnosis, mapDiagnosisAdvice } from '../pure/diagnose.ts';

/** Writes the results of `doctor` to standard output. Only the module for the requested format is loaded. */
export async function writeDiagnosis(
  results: Diagnosis<Advice>,
  format: 'text' | 'json' | 'junit' | 'html',
  { stdout, env, formatAdvice }: Runtime,
  isVerbose = false,
): Promise<void> {
  const style = detectStyle(stdout, env);
  const isBrief = format === 'text' && style.width !== null && !isVerbose;
  const diagnosis = mapDiagnosisAdvice(isBrief ? abridgeDiagnosis(results) : results, formatAdvice);
  switch (format) {
    case 'json': {
      const { doctorReportToJson } = await import('./json.ts');
      return writeDocument(stdout, 'json', doctorReportToJson(diagnosis));
    }
    case 'junit': {
      const { formatDoctorJunit } = await import('./junit.ts');
      stdout.write(formatDoctorJunit(diagnosis));
      return;
    }
    case 'html': {
      const { renderDoctorPage } = await import('./html/page.ts');
      stdout.write(renderDoctorPage(diagnosis));
      return;
    }
    case 'text': {
      const { formatDoctorReport } = await import('./text.ts');
      writeLine(stdout, formatDoctorReport(diagnosis, style, isVerbose));
    }
  }
}
