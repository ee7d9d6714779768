// A child process of simulate.mjs. It runs the history of each seed that it receives, and replies with the outcome.
import { importSimulation } from './import-simulation.mjs';

// Unlike a signal without a handler, `process.exit` runs the listeners that delete the temporary folders.
for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect']) {
  process.on(event, () => process.exit());
}

const { generateHistory, runHistory } = await importSimulation();
process.on('message', async ({ seed }) => {
  const { violation, exemptions } = await runHistory(await generateHistory(seed));
  process.send({ violation, exemptions });
});
process.send('ready');
