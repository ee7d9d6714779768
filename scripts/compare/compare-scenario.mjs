// Runs one scenario with both builds, and compares what each command did.
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { runScenario } from './run-scenario.mjs';
import { reserveScenarioPorts } from './servers/site.mjs';

/**
 * Returns a unified diff for each difference. `problems` lists the steps that both builds fail in the same way. Such a step no longer
 * exercises what its scenario intends, so its equal results prove nothing.
 */
export async function compareScenario(scenario, [earlierBuild, currentBuild], folder) {
  // The builds take turns in the same folder and on the same ports, so that even hashes of site files are comparable.
  const location = { folder, ports: await reserveScenarioPorts(scenario) };
  const earlierRecords = await runScenario(scenario, earlierBuild, location);
  const currentRecords = await runScenario(scenario, currentBuild, location);

  const differences = [];
  const problems = [];
  for (const [index, current] of currentRecords.entries()) {
    const earlier = earlierRecords[index];
    const title = `${scenario.name}, command ${index + 1}: flannel-bigip ${current.command}`;
    for (const patch of diffAspects(earlier, current, earlierBuild, currentBuild)) {
      differences.push(`\n${title}\n${patch}`);
    }
    if (current.problem !== null && current.problem === earlier.problem) {
      const { stdout, stderr } = current.aspects;
      problems.push(`\n${title}\nWith both builds, ${current.problem}.\n${stdout}${stderr}`);
    }
  }

  const writeCount = currentRecords.reduce((total, record) => total + record.writeCount, 0);
  return { commandCount: currentRecords.length, writeCount, differences, problems };
}

function diffAspects(earlier, current, earlierBuild, currentBuild) {
  const names = Object.keys({ ...earlier.aspects, ...current.aspects });
  return names
    .filter((name) => earlier.aspects[name] !== current.aspects[name])
    .map((name) =>
      createTwoFilesPatch(
        `${name} (${earlierBuild.name})`,
        `${name} (${currentBuild.name})`,
        earlier.aspects[name] ?? '',
        current.aspects[name] ?? '',
        undefined,
        undefined,
        { context: 3, headerOptions: FILE_HEADERS_ONLY },
      ),
    );
}
