import type { Advice } from '../../../../core/model/advice.ts';

/** One prompt of `init`. Settings without a prompt are set with a flag or by editing the site file. */
export interface Question {
  readonly id: string;
  readonly message: string;
  /** The default value, which is used if the user presses Enter. */
  readonly initial?: string | undefined;
  /**
   * Describes what pressing Enter does if there is no default, such as "assume 8472". It is
   * inserted before the final colon of `message`.
   */
  readonly enterHint?: string;
  /** True if the default is only a guess that the user has to confirm. A non-interactive run cannot use such a default. */
  readonly isGuess?: boolean;
  /** True if the default is merely a proposal, such as a free subnet. An `Offer` may replace it after the user has accepted it. */
  readonly isProposal?: boolean;
  readonly isOptional?: boolean;
  /** True if the default is used without prompting, unless it is invalid. The user can still change it before the file is written. */
  readonly isSettled?: boolean;
  /** True if the user can only accept or decline `initial`, which is the fingerprint of an untrusted certificate. */
  readonly confirmsCertificate?: boolean;
  /** Lines that say why the value is required and where to find it. They are shown above the prompt, or in the error if the value is missing. */
  readonly guidance?: readonly string[] | undefined;
  /** The options of a selection prompt. Without them, the prompt accepts free text. */
  readonly choices?: readonly { readonly value: string; readonly name: string }[];
  /** An explanation that is shown above the prompt. */
  readonly note?: string | undefined;
  /** A warning that is shown even if the prompt is skipped. */
  readonly warning?: Advice;
  /** Preformatted text that is printed above the prompt without wrapping. */
  readonly preview?: string;
}

/** An offer to change an earlier answer, so that the input at the current prompt becomes valid. */
export interface Offer {
  /** The id of the earlier question. */
  readonly id: string;
  readonly value: string;
  readonly message: string;
  readonly declineLabel: string;
  /** Why the earlier answer cannot be changed to fit the input, or null if it can. */
  readonly error: string | null;
}
