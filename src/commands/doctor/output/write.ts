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
  const render = (diagnosis: Diagnosis<Advice>) => mapDiagnosisAdvice(diagnosis, formatAdvice);
  switch (format) {
    case 'json': {
      const { doctorReportToJson } = await import('./json.ts');
      return writeDocument(stdout, 'json', doctorReportToJson(render(results)));
    }
    case 'junit': {
      const { formatDoctorJunit } = await import('./junit.ts');
      stdout.write(formatDoctorJunit(render(results)));
      return;
    }
    case 'html': {
      const { renderDoctorPage } = await import('./html/page.ts');
      stdout.write(renderDoctorPage(render(results)));
      return;
    }
    case 'text': {
      const { formatDoctorReport, isBriefReport } = await import('./text.ts');
      const style = detectStyle(stdout, env);
      const diagnosis = render(
        isBriefReport(style, isVerbose) ? abridgeDiagnosis(results) : results,
      );
      writeLine(stdout, formatDoctorReport(diagnosis, style, isVerbose));
    }
  }
}
