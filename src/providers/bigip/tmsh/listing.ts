/**
 * Without REST access, the user runs `tmsh list` on the BIG-IP and passes in the output. This file
 * checks that the output covers what a plan depends on.
 */
import { getParentFolder } from '../../../core/model/bigip/full-paths.ts';
import { RESOURCE_KINDS } from '../../../core/model/bigip/kinds.ts';
import type { DeviceChange } from '../../../core/model/change.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import {
  buildListCommandForCommonPartition,
  buildRecursiveListCommand,
} from '../../../core/plan/bigip/tmsh-list-command.ts';
import { InvalidListingError, ListingLimitError } from './object.ts';
import { parseTmshListing, type TmshListing } from './parse.ts';

/**
 * Parses the `tmsh list` output that the user passed on standard input.
 *
 * @param listCommand the command that the error recommends running
 * @throws CliError (exit 3) if the text is not such output
 */
export function parseListingFromStdin(text: string, listCommand: string): TmshListing {
  try {
    return parseTmshListing(text);
  } catch (error) {
    if (!(error instanceof InvalidListingError)) throw error;
    const problem =
      error instanceof ListingLimitError
        ? 'exceeds an input limit of flannel-bigip'
        : 'is not valid `tmsh list` output';
    throw invalidInputError(`Standard input ${problem}: ${error.message}.`, listCommand);
  }
}

function invalidInputError(message: string, listCommand: string): CliError {
  const fix = `Run this command on the BIG-IP, and pass its complete output on standard input:\n  ${listCommand}`;
  return new CliError(message, { exit: EXIT.invalid, fix });
}

/**
 * Checks that the `tmsh list` output covers every kind of object that the plan creates. If a kind
 * is absent from the output, such objects may already exist on the BIG-IP.
 *
 * @returns one message for each kind and folder that is assumed to be empty
 * @throws CliError (exit 3) if the output proves that the user's `tmsh list` command left out a required kind
 */
export function describeKindsAssumedEmpty(
  changes: readonly DeviceChange[],
  listing: TmshListing,
  listCommand: string,
): string[] {
  const assumptions = new Set<string>();
  for (const { target, object, before } of changes) {
    if (before !== null || target === 'saved-config' || target === 'folder') continue;
    // If a route domain is missing from the tmsh output, the planner already warns about it.
    if (target === 'route-domain-vlan') continue;

    const kind = RESOURCE_KINDS[target].tmshComponent;
    const folder = getParentFolder(object);
    if (includesAllObjectsOfKind(kind, folder, listing)) continue;
    if (didUserOmitKindFromListing(kind, listing)) {
      throw invalidInputError(
        `The tmsh output on standard input does not list all \`${kind}\` objects in ${folder}.`,
        listCommand,
      );
    }

    const checkCommand =
      folder === '/Common'
        ? buildListCommandForCommonPartition(kind)
        : buildRecursiveListCommand([kind]);
    assumptions.add(
      `Assuming that ${folder} has no \`${kind}\` objects, because the tmsh output lists none. To confirm, run \`${checkCommand}\`.`,
    );
  }
  return [...assumptions];
}

/** Returns whether the listing includes all objects of a kind in a folder. */
function includesAllObjectsOfKind(
  kind: string,
  folder: string,
  { objects, commands }: TmshListing,
): boolean {
  const listCommands = commands.flatMap((command) =>
    command.lists.map((list) => ({ ...list, startFolder: command.folder ?? '/Common' })),
  );
  const hasCoveringCommand = listCommands.some(({ target, startFolder, isRecursive }) => {
    const coversKind = target === '' || `${kind} `.startsWith(`${target} `);
    const isBelowStart = `${folder}/`.startsWith(
      startFolder === '/' ? startFolder : `${startFolder}/`,
    );
    return coversKind && (startFolder === folder || (isRecursive && isBelowStart));
  });

  const listsSingleObjects = listCommands.some(({ target }) => target.startsWith(`${kind} `));
  const hasObjectOfKind = objects.some(
    (object) =>
      object.kind === kind && (object.folder === '/' || object.path.startsWith(`${folder}/`)),
  );
  return hasCoveringCommand || (hasObjectOfKind && !listsSingleObjects);
}

/**
 * Returns true if the user certainly did not list this kind of object, and false if the BIG-IP may
 * just have none. The answer is certain if the listing includes its commands, or if every BIG-IP
 * has such objects (tunnels and self IPs).
 */
function didUserOmitKindFromListing(kind: string, { objects, commands }: TmshListing): boolean {
  if (commands.some(({ lists }) => lists.length > 0)) return true;
  const existsOnEveryBigip = ['net tunnels tunnel', 'net self'].includes(kind);
  return !objects.some((object) =>
    existsOnEveryBigip ? object.kind === kind : object.kind.startsWith('net '),
  );
}
