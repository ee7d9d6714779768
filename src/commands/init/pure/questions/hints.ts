import { buildDesiredDevice } from '../../../../core/plan/bigip/desired.ts';
import { getObjectAttributes } from '../../../../core/plan/bigip/step.ts';
import { renderTmshCommands } from '../../../../core/plan/bigip/tmsh.ts';
import {
  type Answers,
  buildBigipEntry,
  buildSiteDraft,
  findDiscoveredBigip,
  type InitFacts,
} from '../answers.ts';
import { parseDraftNetworkConfig, parsePartialVxlanBigip } from '../site-draft.ts';
import type { Question } from './question.ts';
import { validateAnswer } from './validate-answer.ts';

/**
 * Adds the tmsh commands that create a tunnel to the prompt for the tunnel's MAC address, because the user cannot look up
 * that address before the tunnel exists. Other prompts are returned unchanged.
 */
export function addTunnelCommandsPreview(
  question: Question,
  answers: Answers,
  facts: InitFacts,
): Question {
  const [, index] = /^bigips\.(\d+)\.vtepMAC$/.exec(question.id) ?? [];
  if (index === undefined) return question;

  const draft = buildSiteDraft(answers, facts);
  const bigip = parsePartialVxlanBigip(buildBigipEntry(Number(index), answers, facts, draft));
  const config = parseDraftNetworkConfig(draft);
  if (bigip === null || config === null) return question;

  const { profile, tunnel } = buildDesiredDevice(bigip, config);
  const { make: commands } = renderTmshCommands([
    { target: 'profile', object: profile.path, before: null, after: getObjectAttributes(profile) },
    { target: 'tunnel', object: tunnel.path, before: null, after: getObjectAttributes(tunnel) },
  ]);
  const lines = commands.map((command) => `  ${command}\n`).join('');
  return {
    ...question,
    preview: `If the BIG-IP has no tunnel yet, create one with these tmsh commands:\n${lines}`,
  };
}

/**
 * Makes a BIG-IP's short hostname the default for its name, for every BIG-IP except the first. Use
 * this only in interactive runs, because scripts rely on the default names such as `bigip-2`.
 */
export function suggestHostnameAsName(
  question: Question,
  answers: Answers,
  facts: InitFacts,
): Question {
  const [, index = '0'] = /^bigips\.(\d+)\.name$/.exec(question.id) ?? [];
  if (index === '0') return question;

  const shortName = findDiscoveredBigip(Number(index), answers, facts)?.hostname?.split('.')[0];
  if (!shortName || validateAnswer(question, shortName, answers, facts)) return question;
  return { ...question, initial: shortName };
}
