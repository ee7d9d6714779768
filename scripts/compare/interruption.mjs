// Turns Ctrl-C, a termination request and a closed pipe into an abort signal. The comparison then stops its servers and deletes its
// files, which an immediate exit would leave behind.
const controller = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => controller.abort());
process.stdout.on('error', () => controller.abort());

export const interruption = controller.signal;
