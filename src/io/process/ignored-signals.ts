import { readFileSync } from 'node:fs';

/**
 * Returns whether the process ignores SIGHUP, as under `nohup`. Call it before adding a listener for that signal, which erases the setting.
 * Node.js erases it at startup, so only the executable can return true.
 */
export function isHangUpIgnored(): boolean {
  try {
    // SIGHUP is the lowest bit of this hexadecimal mask.
    return /^SigIgn:.*[13579bdf]$/m.test(readFileSync('/proc/self/status', 'utf8'));
  } catch {
    return false;
  }
}
