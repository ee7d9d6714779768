import { ignoreCliError } from '../../core/model/errors.ts';
import type { Site } from '../../core/site/site.ts';
import { checkDocument } from '../../core/validate/document.ts';
import { readFileText } from './text-file.ts';

/** Reads and validates a site file. Returns null if the file is unreadable or invalid. */
export function tryReadSiteFile(file: string, cwd: string): Site | null {
  try {
    return checkDocument(readFileText(file, cwd), file).site;
  } catch (error) {
    return ignoreCliError(error);
  }
}
