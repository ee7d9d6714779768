/** This option saves a command CPU time. It needs more memory, so a test of memory use must not pass it. */
export const SHORT_PROCESS_OPTIONS: readonly string[] = ['--min-semi-space-size=16'];
