/** The requests and replies of the servers in memory. */

export interface ServerRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Record<string, unknown>;
}

/** Starts a stream of JSON lines, and returns a function that stops it. */
export type StartStream = (send: (line: object) => void, end: () => void) => () => void;

export type ServerReply =
  | { readonly status: number; readonly body: object | string | null }
  | { readonly stream: StartStream }
  | { readonly errorCode: 'ECONNREFUSED' | 'ECONNRESET' }
  | 'hang';
