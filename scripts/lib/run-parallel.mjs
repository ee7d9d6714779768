// Runs scripts of package.json in parallel, and fails if any of them fails.
// Usage: node scripts/lib/run-parallel.mjs SCRIPT...
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { root } from './root.mjs';

async function runScript(name) {
  const child = spawn('npm', ['run', '--silent', name], { cwd: root, stdio: 'inherit' });
  const [status] = await once(child, 'close');
  if (status === 0) return;
  console.error(`\`npm run ${name}\` failed.`);
  process.exitCode = 1;
}

await Promise.all(process.argv.slice(2).map(runScript));
