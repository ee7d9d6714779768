import { CLI_COMMAND } from '../support/cli/process.ts';
import { defineHomeFolderTests } from '../support/connections/home-folder-tests.ts';

defineHomeFolderTests(CLI_COMMAND);
