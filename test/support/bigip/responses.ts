import type { ServerResponse } from 'node:http';

/** An HTTP response of the simulator. */
export interface SimulatorResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** An object is sent as JSON and a string as HTML. Null means that there is no body. */
  readonly body: object | string | null;
  /** The delay before the response is sent, in milliseconds. */
  readonly delay?: number;
}

/** Thrown to reject a request with the given response. */
export class SimulatorError extends Error {
  readonly answer: SimulatorResponse;

  constructor(answer: SimulatorResponse) {
    super(JSON.stringify(answer.body));
    this.answer = answer;
  }
}

export function okResponse(body: object | null): SimulatorResponse {
  return { status: 200, body };
}

export function restError(code: number, message: string): SimulatorError {
  return new SimulatorError({ status: code, body: { code, message } });
}

/**
 * Creates an error for which no response of a real BIG-IP was recorded. Its message is marked as
 * coming from the simulator.
 */
export function unrecordedError(message: string): SimulatorError {
  return restError(400, `01070734:3: Configuration error: (stand-in) ${message}`);
}

export function pathNotRegisteredError(path: string): SimulatorError {
  return restError(404, `Public URI path not registered: ${path.replace(/^\/mgmt/, '')}`);
}

export function accessDeniedError(user: string, access: string, resource: string): SimulatorError {
  return restError(
    400,
    `01070822:3: Access Denied: user (${user}) does not have ${access} access to ${resource}`,
  );
}

export function htmlErrorPage(title: string): string {
  return `<html><head><title>${title}</title></head><body><h1>${title}</h1></body></html>\n`;
}

/** The response of the BIG-IP's Apache when it rejects a request before the REST daemon sees it. */
export const UNAUTHORIZED: SimulatorResponse = {
  status: 401,
  headers: { 'WWW-Authenticate': 'Basic realm="Enterprise Manager"' },
  body: htmlErrorPage('401 Unauthorized'),
};

/**
 * The REST daemon's response after waiting a minute for the backend, which keeps processing the
 * request.
 */
export const BACKEND_TIMEOUT: SimulatorResponse = {
  status: 500,
  body: htmlErrorPage('Error 500 AsyncContext timeout'),
};

/** Sends a response, and returns the size of its body in bytes. */
export function sendSimulatorResponse(
  response: ServerResponse,
  { status, headers, body }: SimulatorResponse,
): number {
  const isPage = typeof body === 'string';
  const type = isPage ? 'text/html; charset=iso-8859-1' : 'application/json; charset=UTF-8';
  response.writeHead(status, { 'Content-Type': type, ...headers });
  const text = isPage || body === null ? body : JSON.stringify(body);
  response.end(text);
  return Buffer.byteLength(text ?? '');
}
