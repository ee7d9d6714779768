/** Replaces src/io/output/terminal/prompts.ts, because the prompt library uses real timers. */

/** The standard input of a simulated process has these methods, through which the simulated user responds. */
export interface SimulatedUser {
  answerYesOrNo(): Promise<boolean>;
  typeSiteName(): Promise<string>;
}

interface PromptContext {
  readonly input: SimulatedUser;
}

export const prompts = {
  confirm: (_question: unknown, { input }: PromptContext) => input.answerYesOrNo(),
  input: (_question: unknown, { input }: PromptContext) => input.typeSiteName(),
};
