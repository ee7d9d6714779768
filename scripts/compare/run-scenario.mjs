// Runs the steps of a scenario with one build against new servers, and records everything that each command did.
import { interruption } from './interruption.mjs';
import { createNormalizer } from './normalize.mjs';
import { runCommand } from './run-command.mjs';
import { withSite } from './servers/site.mjs';
import { describeChangedFiles, readStoredFiles } from './stored-files.mjs';

/**
 * Returns one record for each command. Its `aspects` map a name, such as `stdout`, to the normalized text to compare. Its `problem`
 * says how the command departed from the scenario, or is null.
 */
export function runScenario(scenario, build, location) {
  return withSite(scenario, location, async (site) => {
    const normalize = createNormalizer(build);
    const records = [];
    for (const entry of scenario.steps) {
      interruption.throwIfAborted();
      const step = typeof entry === 'string' ? { run: entry } : entry;
      if (step.change) await site.change(step.change);
      else records.push(await recordCommand(step, build, site, normalize));
    }
    interruption.throwIfAborted();
    return records;
  });
}

async function recordCommand(step, build, site, normalize) {
  const filesBefore = await readStoredFiles(site.folder);
  const { status, stdout, stderr, missedLine } = await runCommand(step, build, site);
  const writes = await site.takeWrites();
  const changedFiles = describeChangedFiles(filesBefore, await readStoredFiles(site.folder));

  const aspects = {
    'exit status': `${status}\n`,
    stdout,
    stderr: step.events ? sortLogLines(normalize(stderr)) : stderr,
    writes: sortNodePatches(writes).join(''),
    files: changedFiles,
  };
  return {
    command: step.run,
    aspects: Object.fromEntries(
      Object.entries(aspects).map(([name, text]) => [name, normalize(text)]),
    ),
    writeCount: writes.length,
    problem: describeProblem(step, status, missedLine),
  };
}

/** Nodes are patched in parallel, so consecutive patches arrive in any order. All other writes keep their positions. */
function sortNodePatches(writes) {
  const isNodePatch = (write) => write?.startsWith('kubernetes PATCH');
  const groups = [];
  for (const [index, write] of writes.entries()) {
    if (isNodePatch(write) && isNodePatch(writes[index - 1])) groups.at(-1).push(write);
    else groups.push([write]);
  }
  return groups.flatMap((group) => group.toSorted());
}

/** The loops of `watch` run concurrently, so the order of their log lines varies. */
function sortLogLines(log) {
  return log
    .split(/(?<=\n)/)
    .toSorted()
    .join('');
}

function describeProblem({ status: expectedStatus = 0 }, status, missedLine) {
  if (missedLine) return `no log line matched ${missedLine}`;
  return status === expectedStatus ? null : `the exit status is ${status}, not ${expectedStatus}`;
}
