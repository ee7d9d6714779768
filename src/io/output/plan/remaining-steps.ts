import { type Advice, isVerbatimLine } from '../../../core/model/advice.ts';
import { type AdviceStyle, escapeUnprintable } from '../terminal/style.ts';
import { wrapLine } from '../terminal/width.ts';

const INDENT = '   ';

/** Formats what the user must do after a run as a numbered list. A step's further lines are commands, and are never wrapped. */
export function formatRemainingSteps(steps: readonly Advice[], style: AdviceStyle): string {
  const lines = steps.flatMap((step, index) =>
    `${index + 1}. ${style.formatAdvice(step)}`
      .split('\n')
      .map(escapeUnprintable)
      .map((line) =>
        isVerbatimLine(line) ? `${INDENT}${line}` : wrapLine(line, style, INDENT.length),
      ),
  );
  return ['Remaining steps:', ...lines].join('\n');
}
