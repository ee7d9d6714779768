import confirm from '@inquirer/confirm';
import input from '@inquirer/input';
import password from '@inquirer/password';
import select from '@inquirer/select';

/**
 * This module is loaded when the first prompt is shown. The prompts are imported individually
 * because the `@inquirer/prompts` package would also pull in an external editor.
 */
export const prompts = { confirm, input, password, select };
