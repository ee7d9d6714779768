/** Finds the warnings and risks in a command's output. */

export const LOSS_RULE = /\[(bigip-lease-removed|vtep-mac-unverified|lease-redirected)\]/;

/** Returns a plan's warnings and risks, each with its indented continuation lines. */
export function listMessages(output: string): string[] {
  const messages = output.match(/^ {2}(! warning|x disruptive change):.*(\n {4}\S.*)*/gm) ?? [];
  return messages.map((message) => message.trim().replace(/\s+/g, ' '));
}

/**
 * Returns the risks for which a command has refused to run with `--yes`, or none if the command did not refuse. Passing `--confirm`
 * shows nothing about a plan, so the tests first try each command without that flag.
 */
export function listRisksOfRefusal(output: string, status: number): string[] {
  if (status !== 64) return [];
  return listMessages(output).filter((message) => message.includes('Requires --confirm'));
}
