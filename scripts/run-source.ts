// Runs the CLI from src/, without a bundle. The arguments are those of flannel-bigip.
import { start } from '../src/start.ts';

await start();
