/** Finds the warnings in a command's output. */

export const LOSS_RULE = /\[(bigip-lease-removed|vtep-mac-unverified|lease-redirected)\]/;

/** Returns a plan's warnings and risks, each with its indented continuation lines. */
export function listMessages(output: string): string[] {
  const messages = output.match(/^ {2}(! warning|x disruptive change):.*(\n {4}\S.*)*/gm) ?? [];
  return messages.map((message) => message.trim().replace(/\s+/g, ' '));
}
