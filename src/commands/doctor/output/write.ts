import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import type { Diagnosis } from '../pure/diagnose.ts';

/** Writes the results of `doctor` to standard output. Only the module for the requested format is loaded. */
export async function writeDiagnosis(
  diagnosis: Diagnosis,
  format: 'text' | 'json' | 'junit' | 'html',
  { stdout, env }: Runtime,
  isVerbose = false,
): Promise<void> {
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
      writeLine(stdout, formatDoctorReport(diagnosis, detectStyle(stdout, env), isVerbose));
    }
  }
}
