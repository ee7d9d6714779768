/** The six invariants. `crash` stands for an internal error or a command that never ends. */
export type Invariant =
  | 'reachability'
  | 'standby-first'
  | 'ownership'
  | 'healing'
  | 'convergence'
  | 'durability'
  | 'crash';

export interface Violation {
  readonly invariant: Invariant;
  readonly message: string;
}
