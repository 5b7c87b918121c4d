import type { IncomingHttpHeaders } from 'node:http'

/** An HTTP response from the agent, with any status. */
export interface AgentResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** Query parameters. Undefined values are omitted. */
export type ApiQuery = Readonly<Record<string, string | readonly string[] | undefined>>

/** A connection to the HTTP API of a muster or Consul agent. The CLI implements it. */
export interface AgentClient {
  /**
   * Sends a request and returns the response regardless of its status.
   * @throws MusterError CLI_UNREACHABLE, or CLI_NOT_AGENT if another program has responded
   */
  request(
    method: string,
    path: string,
    query?: ApiQuery,
    body?: string | Buffer,
    signal?: AbortSignal,
  ): Promise<AgentResponse>
  /**
   * GETs JSON.
   * @throws MusterError CLI_ANSWER for any status but 200; otherwise as {@link AgentClient.request}
   */
  get<Body>(path: string, query?: ApiQuery): Promise<Body>
  /** PUTs a body (JSON unless it is undefined). @throws as {@link AgentClient.get}. */
  put(path: string, query?: ApiQuery, body?: unknown): Promise<AgentResponse>
  withToken(token: string): AgentClient
}
