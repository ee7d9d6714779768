/** Thrown to reject a request with an HTTP status. */
export class ApiStatusError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }

  /** The Status object for the response body, as defined by the Kubernetes API conventions. */
  get status(): object {
    const { code, message } = this;
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code };
  }
}
