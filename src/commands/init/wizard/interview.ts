import { CliError, EXIT } from '../../../core/model/errors.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { askChoice, askConfirmation, askText } from '../../../io/output/terminal/ask.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import type { Answers } from '../pure/answers.ts';
import { findPlaceholderError } from '../pure/questions/placeholders.ts';
import type { Question } from '../pure/questions/question.ts';
import { validateChoice } from '../pure/questions/validate-answer.ts';

/** Supplies an `Interview` with its questions, and validates the input for them. */
export interface InterviewScript {
  /** Returns the first unanswered question, or null if there is none. */
  findNextQuestion(answers: Answers): Promise<Question | null>;
  /** Returns the error message for invalid input, or null if the input is valid. */
  validate(question: Question, input: string, answers: Answers): Promise<string | null>;
  /** Returns a warning if valid input is probably a mistake or would disrupt nodes, otherwise null. */
  findWarning(question: Question, input: string, answers: Answers): Promise<string | null>;
  /** Formats the flag for a question, with the value that was passed or else with a placeholder. */
  formatFlag(question: Question, value?: string): string;
  /** Returns whether a flag such as `--bigip-name` can replace this prompt. */
  hasDedicatedBigipFlag(question: Question): boolean;
}

/** The input that returns to the previous prompt. In a menu choice, `<ID` returns to the prompt with that id. */
export const GO_BACK = '<';

/** A request to return to an earlier prompt. Only input at a prompt creates such a request, never a flag or a default. */
interface BackRequest {
  /** The id of the prompt to return to. An empty id means the last prompt. */
  readonly targetId: string;
}

/**
 * Runs the prompts of `init`. Each value comes from a flag, from the user's input, or from the
 * prompt's default.
 */
export class Interview {
  readonly #answers: Map<string, string>;
  /** The user's earlier input by question id, if it differed from the default. It is offered again if the user returns to that question. */
  readonly #previousInput = new Map<string, string>();
  /** The ids of the questions that the user was prompted for, in order. */
  #promptedIds: string[] = [];
  /** The ids of the questions at which the user accepted a certificate. */
  readonly #confirmedIds = new Set<string>();
  /** The required questions for which there was neither a flag, a prompt nor a reliable default. */
  readonly #unanswered: Question[] = [];
  /** The question id and input of the last warning. Entering the same input again confirms it. */
  #lastWarnedInput = '';

  /**
   * @param flagAnswers the values from flags, which are validated when their question comes up
   * @param initialAnswers values that are accepted without validation
   */
  constructor(
    readonly script: InterviewScript,
    readonly flagAnswers: Map<string, string>,
    readonly isInteractive: boolean,
    readonly runtime: Runtime,
    initialAnswers: Answers = new Map(),
  ) {
    this.#answers = new Map(initialAnswers);
  }

  /** The values that the user has entered at prompts, as opposed to those from flags or defaults. */
  get promptedAnswers(): Answers {
    const ids = [...this.#promptedIds, ...this.#confirmedIds];
    return new Map([...this.#answers].filter(([id]) => ids.includes(id)));
  }

  /**
   * Asks the questions of `init` until every question has a value.
   *
   * @throws CliError (exit status 64) if a flag is invalid, or if required values are missing
   */
  async run(): Promise<Answers> {
    if (this.isInteractive)
      this.print(`Press Enter to accept the default in parentheses. Type ${GO_BACK} to go back.`);
    for (;;) {
      const question = await this.script.findNextQuestion(this.#answers);
      if (question === null) break;
      if (question.warning !== undefined) this.print(`warning: ${question.warning}`);

      const answer =
        (await this.getValidatedFlagValue(question)) ?? (await this.obtainAnswer(question));
      if (typeof answer === 'string') this.#answers.set(question.id, answer);
      else this.goBack(answer.targetId);
    }

    if (this.#unanswered.length > 0) throw this.createMissingValuesError();
    return this.#answers;
  }

  /** Discards the values of a question and of all later ones. An empty id means the last prompt. */
  private goBack(questionId: string): void {
    const targetId = questionId || this.#promptedIds.at(-1);
    const ids = [...this.#answers.keys()];
    for (const id of ids.slice(ids.indexOf(targetId ?? ''))) this.#answers.delete(id);
    this.#promptedIds = this.#promptedIds.filter((id) => this.#answers.has(id));
    if (targetId !== undefined) this.flagAnswers.delete(targetId);
  }

  private print(text: string): void {
    writeWrapped(this.runtime.stderr, text, this.runtime.env);
  }

  /** Returns the flag's value for a question. Returns undefined if there is none, or if it needs confirmation. */
  private async getValidatedFlagValue(question: Question): Promise<string | undefined> {
    const value = this.flagAnswers.get(question.id);
    // Validation depends on the earlier answers, so it is skipped if one of them is missing.
    if (value === undefined || this.#unanswered.length > 0) return value;

    const error = await this.validate(question, value);
    if (error !== null) {
      const flag = this.script.formatFlag(question, value);
      throw new CliError(`Cannot use ${flag}. ${error}`, { exit: EXIT.usage });
    }

    const warning = await this.findNewWarning(question, value);
    if (warning === null) return value;
    this.print(`warning: ${warning}`);
    this.flagAnswers.delete(question.id);
    this.#previousInput.set(question.id, value);
    return undefined;
  }

  private async validate(question: Question, input: string): Promise<string | null> {
    const { choices } = question;
    if (choices === undefined) return this.script.validate(question, input, this.#answers);
    return validateChoice(choices, input);
  }

  /** Returns a warning about suspicious input, but only in interactive runs and not twice in a row. */
  private async findNewWarning(question: Question, input: string): Promise<string | null> {
    const key = `${question.id} ${input}`;
    if (!this.isInteractive || input === '' || this.#lastWarnedInput === key) return null;
    const warning = await this.script.findWarning(question, input, this.#answers);
    if (warning !== null) this.#lastWarnedInput = key;
    return warning;
  }

  private async obtainAnswer(question: Question): Promise<string | BackRequest> {
    if (this.isInteractive && question.isSettled && question.note) this.print(question.note);
    if (!this.isInteractive || question.isSettled) return this.useDefaultOrRecordMissing(question);
    if (question.confirmsCertificate) return this.confirmFingerprint(question);

    const answer = await this.prompt(question);
    const isBackRequest = question.choices ? answer.startsWith(GO_BACK) : answer === GO_BACK;
    if (isBackRequest) return { targetId: answer.slice(GO_BACK.length) };

    // An accepted default is not stored as earlier input, because the default may change when the user goes back and edits
    // another answer.
    if (answer === question.initial) this.#previousInput.delete(question.id);
    else this.#previousInput.set(question.id, answer);
    this.#promptedIds.push(question.id);
    return answer;
  }

  /**
   * Returns the fingerprint of a certificate that the user has accepted. Going back skips this prompt, because a yes/no
   * prompt cannot go back any further.
   *
   * @throws CliError (exit status 64) if the user declines
   */
  private async confirmFingerprint({ id, message, initial = '' }: Question): Promise<string> {
    const fix =
      'Verify the fingerprint and run init again, or pass the CA with --bigip URL,ca=FILE.';
    if (await askConfirmation(this.runtime, message, fix)) {
      this.#confirmedIds.add(id);
      return initial;
    }
    throw new CliError("The BIG-IP's certificate was not accepted. Nothing was written.", {
      exit: EXIT.usage,
      fix,
    });
  }

  private async useDefaultOrRecordMissing(question: Question): Promise<string> {
    const { initial = '', isGuess, isOptional } = question;
    if (isOptional) return initial;
    const isReliable = initial !== '' && !isGuess;
    if (isReliable && (await this.validate(question, initial)) === null) return initial;

    // Record the value as missing but continue with the default, so that one error can list all missing values.
    this.#unanswered.push(question);
    return initial;
  }

  private async prompt(question: Question): Promise<string> {
    if (question.note !== undefined) this.print(question.note);
    if (question.guidance !== undefined) this.print(question.guidance.join('\n'));
    if (question.preview !== undefined) this.runtime.stderr.write(question.preview);

    const previous = this.#previousInput.get(question.id);
    const isPreviousValid = previous && (await this.validate(question, previous)) === null;
    const initial = isPreviousValid ? previous : question.initial;
    const message = escapeUnprintable(
      initial ? question.message : formatMessageWithEnterHint(question),
    );
    if (question.choices !== undefined) {
      return askChoice(this.runtime, message, this.formatChoices(question.choices), initial ?? '');
    }
    const check = (input: string) => this.checkPromptInput(question, input);
    return askText(this.runtime, { message, initial, check });
  }

  private formatChoices(choices: NonNullable<Question['choices']>) {
    const hasBackChoice = choices.some(({ value }) => value.startsWith(GO_BACK));
    const needsBackChoice = this.#promptedIds.length > 0 && !hasBackChoice;
    const backChoices = needsBackChoice ? [{ value: GO_BACK, name: '(go back)' }] : [];
    return [...choices, ...backChoices].map(({ value, name }) => ({
      value,
      name: escapeUnprintable(name),
    }));
  }

  /** Returns the error or warning to show below a text prompt, or null to accept the input. */
  private async checkPromptInput(question: Question, input: string): Promise<string | null> {
    if (input === GO_BACK) {
      return this.#promptedIds.length > 0 ? null : 'Cannot go back from the first prompt.';
    }
    const error = findPlaceholderError(input) ?? (await this.validate(question, input));
    if (error !== null) return escapeUnprintable(error);
    const warning = await this.findNewWarning(question, input);
    return warning && escapeUnprintable(`${warning} Press Enter again to use this value anyway.`);
  }

  private createMissingValuesError(): CliError {
    // If a certificate fingerprint is missing, later values are not listed, because `init` may read them from the BIG-IP
    // once it can connect.
    const firstBlocker = this.#unanswered.findIndex(({ enablesDiscovery }) => enablesDiscovery);
    const required = this.#unanswered.filter(
      ({ enablesDiscovery }, index) => firstBlocker < 0 || index < firstBlocker || enablesDiscovery,
    );

    const flags = required.map((question) => this.script.formatFlag(question)).join(', ');
    const isBigipMissing = required.some((question) => this.script.hasDedicatedBigipFlag(question));
    const alternative = isBigipMissing ? ' For a site without a BIG-IP, pass --without-bigip.' : '';
    const guidance = new Set(required.flatMap((question) => question.guidance ?? []));
    return new CliError(
      `Missing required values in non-interactive mode: ${flags}. Nothing was written.`,
      {
        exit: EXIT.usage,
        fix: [`Pass the missing values as flags.${alternative}`, ...guidance].join('\n'),
      },
    );
  }
}

/** Adds a hint such as "(Enter: assume 8472)" to a question's message, before the final colon. */
function formatMessageWithEnterHint({ message, enterHint }: Question): string {
  return enterHint === undefined ? message : `${message.slice(0, -1)} (Enter: ${enterHint}):`;
}
