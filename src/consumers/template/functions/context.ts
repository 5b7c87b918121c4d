import type { FunctionCall, Struct } from '../../../lib/go-template/index.js'
import type { TemplateQuery } from '../queries/query.js'

/** What the functions can reach during one execution. */
export interface RenderContext {
  /**
   * Returns a query's result. Without one, returns undefined and the output is discarded: the function continues with
   * an empty value, so that the remaining queries are found in the same execution.
   */
  read<Result>(query: TemplateQuery<Result>): Result | undefined
  /** Like `read`, but returns undefined while the query fails, and the output is still used. */
  probe<Result>(query: TemplateQuery<Result>): Result | undefined
  /** Discards the output and reports that the template waits for this query's data to exist. */
  waitFor(query: TemplateQuery): void
  env(name: string): string | undefined
  /** Unix milliseconds. */
  readonly now: number
  /** The agent's node; undefined if it must be requested. */
  readonly nodeName: string | undefined
  /** The directory that `file` is confined to, or ''. */
  readonly sandboxPath: string
  readonly scratch: Struct
  /** Set by `serveCritical` when it returns an unhealthy instance. */
  servesCritical: boolean
}

export type RenderCall = FunctionCall<RenderContext>

/** Reads a query and charges the cost of building and starting it. */
export function read<Result>({ budget, context }: RenderCall, query: TemplateQuery<Result>): Result | undefined {
  budget.spend(100)
  return context.read(query)
}
