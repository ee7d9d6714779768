import type { Answers } from './answers.ts';
import type { Question } from './questions/question.ts';

export interface AnsweredQuestion {
  readonly question: Question;
  readonly value: string;
  readonly source: 'flag' | 'prompt' | 'default';
  /** True if the value has replaced an accepted default, because the user agreed to a later offer. */
  readonly isFromOffer?: boolean;
}

/** Records the answers of `init` in order, so that the user can return to an earlier question. */
export class AnswerHistory {
  readonly initialAnswers: Answers;
  #current: AnsweredQuestion[] = [];
  /** While the user changes one value, these are its old answer and the answers that followed it, by question id. */
  #setAside = new Map<string, AnsweredQuestion>();
  #changedId: string | undefined;

  /** @param initialAnswers values from an existing site file, which cannot be changed */
  constructor(initialAnswers: Answers) {
    this.initialAnswers = initialAnswers;
  }

  get answers(): Answers {
    return new Map([...this.initialAnswers, ...this.#current.map(toMapEntry)]);
  }

  /** The values that the user has entered at prompts, as opposed to those from flags or defaults. */
  get promptedAnswers(): Answers {
    // Once the value has been changed, the answers that were set aside may no longer fit it.
    const isChangePending = this.#setAside.has(this.#changedId ?? '');
    const answered = [...this.#current, ...(isChangePending ? this.#setAside.values() : [])];
    return new Map(answered.filter(({ source }) => source === 'prompt').map(toMapEntry));
  }

  /** The answers that the user can change. Values from flags are omitted, because the fields of a `--bigip` flag depend on each other. */
  get changeable(): readonly AnsweredQuestion[] {
    return this.#current.filter(
      ({ question, source }) =>
        source !== 'flag' && !question.confirmsCertificate && question.choices?.length !== 1,
    );
  }

  /** The id of the last prompt. The yes/no prompt for a certificate does not count, because the user could not go back from there. */
  get lastPromptId(): string | undefined {
    return this.changeable.findLast(({ source }) => source === 'prompt')?.question.id;
  }

  add(answer: AnsweredQuestion): void {
    const { id } = answer.question;
    // If another BIG-IP was selected as `bigips.0`, answers such as `bigips.0.name` no longer apply.
    const isChanged = this.#setAside.get(id)?.value !== answer.value;
    for (const otherId of this.#setAside.keys()) {
      if (otherId === id || (isChanged && otherId.startsWith(`${id}.`)))
        this.#setAside.delete(otherId);
    }
    this.#current.push(answer);
  }

  /** Returns whether the user has accepted a value that `init` proposed or offered. */
  hasAcceptedProposal(questionId: string): boolean {
    return this.changeable.some(
      ({ question, value, isFromOffer }) =>
        question.id === questionId &&
        question.isProposal &&
        (isFromOffer || value === question.initial),
    );
  }

  /** Changes the answer to a question, and retains all later answers. */
  acceptOffer(questionId: string, value: string): void {
    this.#current = this.#current.map((answer) =>
      answer.question.id === questionId ? { ...answer, value, isFromOffer: true } : answer,
    );
  }

  /** Discards the answer to a question, and all later answers. If the question was not asked, it discards the last answer. */
  discardFrom(questionId: string): readonly AnsweredQuestion[] {
    return this.#current.splice(
      this.#current.findIndex(({ question }) => question.id === questionId),
    );
  }

  /** Like `discardFrom`, but `findReusable` can still return the later answers. */
  setAsideFrom(questionId: string): void {
    this.#changedId = questionId;
    this.#setAside = new Map(
      this.discardFrom(questionId).map((answer) => [answer.question.id, answer]),
    );
  }

  /** Returns the answer that was set aside for a question, unless the question's default shows that it depends on the changed value. */
  findReusable({ id, initial }: Question): AnsweredQuestion | undefined {
    const answer = id === this.#changedId ? undefined : this.#setAside.get(id);
    return answer?.question.initial === initial ? answer : undefined;
  }

  /** Forgets the answers that were set aside, and whose questions did not come up again. */
  forgetSetAside(): void {
    this.#setAside.clear();
  }
}

function toMapEntry({ question, value }: AnsweredQuestion) {
  return [question.id, value] as const;
}
