/** In-process access to the agent's HTTP API, with the same responses but no socket. */
export interface WatchSource {
  /**
   * GETs a path under /v1/, blocking if the query has `index` and `wait`. Resolves to the status, X-Consul-Index and
   * body. Rejects when `signal` is aborted.
   */
  get(
    path: string,
    signal: AbortSignal,
  ): Promise<{ readonly status: number; readonly index: string; readonly body: string }>
}

/** What a watch queries, and how it converts the response to handler data. */
export interface WatchQuery {
  /** Path and query without index and wait: `/v1/health/service/web?passing=1`. */
  readonly path: string
  /** A custom parser, for responses where `JSON.parse` would lose data. */
  read?(text: string): unknown
  /** Extracts the handler data from the parsed response. `present` is false for a 404. */
  pick(body: unknown, present: boolean): unknown
  /** Blocks on the last response's hash (`?hash=`) instead of its index, and treats a 404 as a failure. */
  readonly byHash?: true
  /**
   * Returns the part of `data` that is new since `before`, for watches that report only additions. If undefined, the
   * handler does not run.
   */
  newItems?(before: unknown, data: unknown): unknown
}

/** What a watch runs when its data changes. */
export type WatchHandler =
  | { readonly type: 'script'; readonly args: readonly string[] }
  | {
      readonly type: 'http'
      readonly url: string
      readonly method: string
      readonly timeout: number
      readonly header: Readonly<Record<string, readonly string[]>>
      readonly tlsSkipVerify: boolean
    }

/** A watch ready to run. Two plans with the same `identity` are the same watch. */
export interface WatchPlan {
  readonly identity: string
  /** For logs: `service web (conf/web.json:7)`. */
  readonly label: string
  /** `conf/web.json:7` */
  readonly position: string
  readonly query: WatchQuery
  readonly handler: WatchHandler
}
