import { Writable } from 'node:stream';
import type { WatchLogger } from '../log.ts';

/**
 * Creates a replacement for standard error that logs each distinct message once as a warning, until
 * `forgetWarnings` is called. The stream is not a terminal, so it also disables prompts.
 */
export function createWarningStream(log: WatchLogger) {
  // An invalid site file is reloaded until it is fixed, and would log the same errors each time.
  const loggedMessages = new Set<string>();
  const stderr = new Writable({
    write(chunk, _, done) {
      // Indented lines are dropped, because they are the source excerpts of findings.
      const lines = String(chunk).split('\n');
      const message = lines.filter((line) => /^\S/.test(line)).join(' ');
      if (message && !loggedMessages.has(message)) log('warn', message);
      loggedMessages.add(message);
      done();
    },
  });
  return { stderr, forgetWarnings: () => loggedMessages.clear() };
}
