import { type CliError, usageError } from '../../../core/model/errors.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { askChoice, askConfirmation, askText } from '../../../io/output/terminal/ask.ts';
import { detectStyle, escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { chooseEllipsis, truncateToWidth } from '../../../io/output/terminal/width.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { type AnsweredQuestion, AnswerHistory } from '../pure/answer-history.ts';
import type { Answers } from '../pure/answers.ts';
import { findPlaceholderError } from '../pure/questions/placeholders.ts';
import type { Offer, Question } from '../pure/questions/question.ts';
import { normalizeSelfIp } from '../pure/questions/tmsh-input.ts';
import { validateChoice } from '../pure/questions/validate-answer.ts';

/** Supplies an `Interview` with its questions, and validates the input for them. */
export interface InterviewScript {
  /** Returns the first unanswered question, or null if there is none. */
  findNextQuestion(answers: Answers): Promise<Question | null>;
  /** Returns an error message about the text at a prompt before it is normalized, or null if there is none. */
  validateTypedText(question: Question, text: string, answers: Answers): Promise<string | null>;
  /** Returns the error message for invalid input, or null if the input is valid. */
  validate(question: Question, input: string, answers: Answers): Promise<string | null>;
  /** Returns an error message if valid input would cause an error elsewhere in the site file. Only interactive runs check this. */
  findConflict(question: Question, input: string, answers: Answers): Promise<string | null>;
  /** Returns a warning if valid input is probably a mistake or would disrupt nodes, otherwise null. */
  findWarning(question: Question, input: string, answers: Answers): Promise<string | null>;
  /** Returns an offer if the input requires another answer to an earlier question, otherwise null. */
  findOffer(question: Question, input: string, answers: Answers): Promise<Offer | null>;
  /** Formats the flag for a question, with the value that was passed or else with a placeholder. */
  formatFlag(question: Question, value?: string): string;
  /** Returns whether a flag such as `--bigip-name` can replace this prompt. */
  hasDedicatedBigipFlag(question: Question): boolean;
}

/** The input that returns to the previous prompt. In a menu choice, `<ID` returns to the prompt with that id. */
export const GO_BACK = '<';

/** The number of columns from which a choice can be recognized by its first words. */
const MIN_CHOICE_WIDTH = 12;

const BACK_CHOICE = { value: GO_BACK, name: '(go back)' } as const;

/** The choice of the final confirmation that asks which value to change. */
export const CHANGE_A_VALUE = {
  value: `${GO_BACK}?`,
  name: 'No, change a value (Ctrl-C exits without writing)',
} as const;

/**
 * Runs the prompts of `init`. Each value comes from a flag, from the user's input, or from the
 * prompt's default.
 */
export class Interview {
  readonly script: InterviewScript;
  readonly flagAnswers: Map<string, string>;
  readonly isInteractive: boolean;
  readonly runtime: Runtime;
  readonly #history: AnswerHistory;
  /** The user's earlier input by question id, if it differed from the default. It is offered again if the user returns to that question. */
  readonly #previousInput = new Map<string, string>();
  /** The questions to which the user has returned. They are prompted for even if `init` knows the answer. */
  readonly #reopenedIds = new Set<string>();
  /** The required questions for which there was neither a flag, a prompt nor a reliable default. */
  readonly #unanswered: Question[] = [];
  /** The question id and input of the last warning. Entering the same input again confirms it. */
  #lastWarnedInput = '';

  /**
   * @param flagAnswers the values from flags, which are validated when their question comes up
   * @param initialAnswers values that are accepted without validation
   */
  constructor(
    script: InterviewScript,
    flagAnswers: Map<string, string>,
    isInteractive: boolean,
    runtime: Runtime,
    initialAnswers: Answers = new Map(),
  ) {
    this.script = script;
    this.flagAnswers = flagAnswers;
    this.isInteractive = isInteractive;
    this.runtime = runtime;
    this.#history = new AnswerHistory(initialAnswers);
  }

  get promptedAnswers(): Answers {
    return this.#history.promptedAnswers;
  }

  get #answers(): Answers {
    return this.#history.answers;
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
      if (question.choices?.includes(CHANGE_A_VALUE)) this.#history.forgetSetAside();

      const answer =
        (await this.findReusableAnswer(question)) ?? (await this.obtainAnswer(question));
      if (!isBackRequest(answer)) this.#history.add(answer);
      else if (answer.value === CHANGE_A_VALUE.value) await this.askWhichValueToChange();
      else this.goBack(answer.value.slice(GO_BACK.length) || (this.#history.lastPromptId ?? ''));
    }

    if (this.#unanswered.length > 0) throw this.createMissingValuesError();
    return this.#answers;
  }

  private goBack(questionId: string): void {
    this.#history.discardFrom(questionId);
    this.#reopenedIds.add(questionId);
    this.flagAnswers.delete(questionId);
  }

  private async askWhichValueToChange(): Promise<void> {
    const style = detectStyle(this.runtime.stderr, this.runtime.env);
    const choices = this.#history.changeable.map((answer) => ({
      value: answer.question.id,
      name: summarizeAnswer(answer, style),
    }));
    const message = 'Which value do you want to change?';
    const questionId = await askChoice(this.runtime, message, [...choices, BACK_CHOICE], '');
    if (questionId === GO_BACK) return;
    this.#history.setAsideFrom(questionId);
    this.#reopenedIds.add(questionId);
  }

  /** After the user has changed one value, returns the earlier answer to a later question if that answer still fits. */
  private async findReusableAnswer(question: Question): Promise<AnsweredQuestion | null> {
    const answer = this.#history.findReusable(question);
    if (answer === undefined) return null;
    return (await this.findError(question, answer.value)) === null ? { ...answer, question } : null;
  }

  private print(text: string): void {
    writeWrapped(this.runtime.stderr, text, this.runtime.env);
  }

  /** Returns the flag's value for a question. Returns undefined if there is none, or if it needs confirmation. */
  private async getValidatedFlagValue(question: Question): Promise<string | undefined> {
    const value = this.flagAnswers.get(question.id);
    // Validation depends on the earlier answers, so it is skipped if one of them is missing.
    if (value === undefined || this.#unanswered.length > 0) return value;

    // After the user has changed an earlier value, the flag may no longer fit. Exiting would then lose the user's answers.
    const hasReopenedQuestion = this.#reopenedIds.size > 0;
    const error = await this.validate(question, value);
    if (error !== null && !hasReopenedQuestion) {
      const flag = this.script.formatFlag(question, value);
      throw usageError(`Cannot use ${flag}. ${error}`);
    }

    const warning =
      error ??
      (await this.findConflict(question, value)) ??
      (await this.findNewWarning(question, value));
    if (warning === null) return value;
    this.print(`warning: ${warning}`);
    this.#reopenedIds.add(question.id);
    this.flagAnswers.delete(question.id);
    this.#previousInput.set(question.id, value);
    return undefined;
  }

  private async validate(question: Question, input: string): Promise<string | null> {
    const { choices } = question;
    if (choices === undefined) return this.script.validate(question, input, this.#answers);
    return validateChoice(choices, input);
  }

  private async findError(question: Question, input: string): Promise<string | null> {
    return (await this.validate(question, input)) ?? this.findConflict(question, input);
  }

  private async findConflict(question: Question, input: string): Promise<string | null> {
    return this.isInteractive ? this.script.findConflict(question, input, this.#answers) : null;
  }

  /** Returns a warning about suspicious input, but only in interactive runs and not twice in a row. */
  private async findNewWarning(question: Question, input: string): Promise<string | null> {
    const key = `${question.id} ${input}`;
    if (!this.isInteractive || input === '' || this.#lastWarnedInput === key) return null;
    const warning = await this.script.findWarning(question, input, this.#answers);
    if (warning !== null) this.#lastWarnedInput = key;
    return warning;
  }

  private async obtainAnswer(question: Question): Promise<AnsweredQuestion> {
    if (question.warning !== undefined)
      this.print(`warning: ${this.runtime.formatAdvice(question.warning)}`);
    const flagValue = await this.getValidatedFlagValue(question);
    if (flagValue !== undefined) return { question, value: flagValue, source: 'flag' };
    if (!this.isInteractive) {
      return { question, value: await this.useDefaultOrRecordMissing(question), source: 'default' };
    }

    if (question.note !== undefined) this.print(question.note);
    if (await this.canSkipPrompt(question)) {
      return { question, value: question.initial ?? '', source: 'default' };
    }
    const value = question.confirmsCertificate
      ? await this.confirmFingerprint(question)
      : await this.prompt(question);
    const offer = await this.findOffer(question, value);
    if (offer !== null) return this.makeOffer(question, value, offer);
    const answer = { question, value, source: 'prompt' } as const;

    // An accepted default is not stored as earlier input, because the default may change when the user goes back and edits
    // another answer.
    if (value === question.initial) this.#previousInput.delete(question.id);
    else if (!isBackRequest(answer)) this.#previousInput.set(question.id, value);
    return answer;
  }

  private async findOffer(question: Question, input: string): Promise<Offer | null> {
    const offer = await this.script.findOffer(question, input, this.#answers);
    return offer && this.#history.hasAcceptedProposal(offer.id) ? offer : null;
  }

  /** Asks whether to change the earlier answer. If the user declines, it asks the current question again. */
  private async makeOffer(
    question: Question,
    input: string,
    { id, value, message, declineLabel }: Offer,
  ): Promise<AnsweredQuestion> {
    const choices = [
      { value: 'yes', name: 'Yes' },
      { value: 'no', name: declineLabel },
    ];
    const choice = await askChoice(this.runtime, message, choices, 'yes');
    if (choice === 'no') return this.obtainAnswer(question);

    this.#history.acceptOffer(id, value);
    this.#previousInput.set(id, value).set(question.id, input);
    // The question's default may have changed with the earlier answer, and the history reuses an answer only if its default is current.
    const updatedQuestion = await this.script.findNextQuestion(this.#answers);
    return { question: updatedQuestion ?? question, value: input, source: 'prompt' };
  }

  private async canSkipPrompt(question: Question): Promise<boolean> {
    const { id, isSettled, isGuess, initial = '' } = question;
    const isOverridden = this.#reopenedIds.has(id) || this.#previousInput.has(id);
    if (!isSettled || isGuess || isOverridden) return false;
    return (await this.findError(question, initial)) === null;
  }

  /**
   * Returns the fingerprint of a certificate that the user has accepted.
   *
   * @throws CliError (exit status 64) if the user declines
   */
  private async confirmFingerprint({ message, initial = '' }: Question): Promise<string> {
    const fix =
      'Verify the fingerprint and run init again, or pass the CA with --bigip URL,ca=FILE.';
    if (await askConfirmation(this.runtime, message, fix)) return initial;
    throw usageError("The BIG-IP's certificate was not accepted. Nothing was written.", fix);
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
    if (question.guidance !== undefined) this.print(question.guidance.join('\n'));
    if (question.preview !== undefined) this.runtime.stderr.write(question.preview);

    const previous = this.#previousInput.get(question.id);
    const isPreviousValid = previous && (await this.findError(question, previous)) === null;
    const initial = isPreviousValid ? previous : question.initial;
    const message = escapeUnprintable(
      initial ? question.message : formatMessageWithEnterHint(question),
    );
    if (question.choices === undefined) {
      const check = (input: string) => this.checkPromptInput(question, input);
      const text = await askText(this.runtime, { message, initial, check });
      return normalizeSelfIp(question, text);
    }

    const choices = this.formatChoices(question.choices);
    for (;;) {
      const choice = await askChoice(this.runtime, message, choices, initial ?? '');
      const error = choice === GO_BACK ? null : await this.findError(question, choice);
      if (error === null) return choice;
      this.print(`error: ${error}`);
    }
  }

  private formatChoices(choices: NonNullable<Question['choices']>) {
    const hasBackChoice = choices.some(({ value }) => value.startsWith(GO_BACK));
    const needsBackChoice = this.#history.lastPromptId !== undefined && !hasBackChoice;
    const backChoices = needsBackChoice ? [BACK_CHOICE] : [];
    return [...choices, ...backChoices].map(({ value, name }) => ({
      value,
      name: escapeUnprintable(name),
    }));
  }

  /** Returns the error or warning to show below a text prompt, or null to accept the input. */
  private async checkPromptInput(question: Question, text: string): Promise<string | null> {
    if (text === GO_BACK) {
      return this.#history.lastPromptId ? null : 'Cannot go back from the first prompt.';
    }
    const textError = await this.script.validateTypedText(question, text, this.#answers);
    if (textError !== null) return escapeUnprintable(textError);

    const input = normalizeSelfIp(question, text);
    const offer = await this.findOffer(question, input);
    if (offer !== null) return offer.error && escapeUnprintable(offer.error);

    const error = findPlaceholderError(input) ?? (await this.findError(question, input));
    if (error !== null) return escapeUnprintable(error);
    const warning = await this.findNewWarning(question, input);
    return warning && escapeUnprintable(`${warning} Press Enter again to use this value anyway.`);
  }

  private createMissingValuesError(): CliError {
    // If a certificate fingerprint is missing, later values are not listed, because `init` may read them from the BIG-IP
    // once it can connect.
    const firstBlocker = this.#unanswered.findIndex((question) => question.confirmsCertificate);
    const required = this.#unanswered.filter(
      (question, index) => firstBlocker < 0 || index < firstBlocker || question.confirmsCertificate,
    );

    const flags = required.map((question) => this.script.formatFlag(question)).join(', ');
    const isBigipMissing = required.some((question) => this.script.hasDedicatedBigipFlag(question));
    const alternative = isBigipMissing ? ' For a site without a BIG-IP, pass --without-bigip.' : '';
    const guidance = new Set(required.flatMap((question) => question.guidance ?? []));
    return usageError(
      `Missing required values in non-interactive mode: ${flags}. Nothing was written.`,
      [`Pass the missing values as flags.${alternative}`, ...guidance].join('\n'),
    );
  }
}

/** Only input at a prompt can go back, never a flag or a default. */
function isBackRequest({ question, value, source }: AnsweredQuestion): boolean {
  return source === 'prompt' && (question.choices ? value.startsWith(GO_BACK) : value === GO_BACK);
}

/** Formats an answer for the list of values to change. A selected choice is cut off at the end of the line, because its first words identify it. */
function summarizeAnswer({ question, value }: AnsweredQuestion, style: Style): string {
  const choice = question.choices?.find((candidate) => candidate.value === value);
  const answer = choice?.name ?? (value || `(${question.enterHint ?? 'none'})`);
  const summary = escapeUnprintable(`${question.message} ${answer}`);
  const width = (style.width ?? 0) - '> '.length;
  const hasRoomForChoice = width > question.message.length + MIN_CHOICE_WIDTH;
  return choice && hasRoomForChoice
    ? truncateToWidth(width, summary, chooseEllipsis(style))
    : summary;
}

/** Adds a hint such as "(Enter: assume 8472)" to a question's message, before the final colon. */
function formatMessageWithEnterHint({ message, enterHint }: Question): string {
  return enterHint === undefined ? message : `${message.slice(0, -1)} (Enter: ${enterHint}):`;
}
