/** With this option, a command needs less CPU time but more memory. A test of memory use must not pass it. */
export const SHORT_PROCESS_OPTIONS: readonly string[] = ['--min-semi-space-size=16'];
