import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay, type RetryDelays } from '../../lib/async/retry-delay.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { errorMessage, MusterError, errorCode } from '../../lib/errors.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { liveQuery } from '../watch/index.js'
import type { Input, QueryFailure, TemplateQueryResult } from './input.js'
import type { TemplateQuery } from './queries/query.js'
import { meansUnknownToken } from '../../model/api/error-texts.js'

export interface TemplateApiResponse {
  readonly status: number
  readonly index: string
  readonly body: string
  /** `X-Muster-Hint`. With an empty result, it means that the token can read nothing of that kind. */
  readonly hint?: string | undefined
  /** `X-Muster-Warning` */
  readonly warning?: string | undefined
  /** `X-Consul-Results-Filtered-By-ACLs` */
  readonly isFiltered?: boolean
}

export interface RetryPolicy extends RetryDelays {
  /** After this many retries a failure no longer counts as transient. The query is still retried. */
  readonly attempts: number
}

interface WatchQueryDeps {
  readonly get: (target: string) => Promise<TemplateApiResponse>
  readonly retry: RetryPolicy
  readonly secrets: SecretMask
  readonly clock: Clock
}

/** After a rejection, a blocking request counts as accepted once it has waited for this many milliseconds. */
const acceptedAfterMs = 2000
const emptyResult = /^\s*(?:\[\]|\{\}|null)?\s*$|^\s*\{\s*"Service":[^[]*"Nodes":\s*(?:\[\]|null)/

/** Updates an input from the HTTP API until `stop` aborts. */
export async function watchQuery(
  { kind, path, parse, pollInterval }: TemplateQuery,
  input: Input,
  stop: AbortSignal,
  deps: WatchQueryDeps,
): Promise<void> {
  const { retry, secrets, clock } = deps
  let value: unknown
  let body: string | undefined
  let warning = ''
  // Counts changes of the body. As the query's result, it saves a second, escaped copy of the body.
  let version = 0
  let index = ''
  let isFiltered = false
  let mustReread = false
  // A successful poll does not end this failure. Otherwise each poll would cause two renders.
  let rejection: QueryFailure | undefined
  const get = async (target: string): Promise<TemplateApiResponse> => {
    if (mustReread) await pause(clock, retry.min, stop)
    const sent = deps.get(target)
    if (rejection && target !== path && (await waitAtMost(clock, acceptedAfterMs, sent))?.status !== 429)
      input.update(input.result, (rejection = undefined))
    const response = validated(await sent, secrets)
    stop.throwIfAborted()
    const latest = response.status === 404 ? '' : response.body
    if (latest !== body || (response.warning ?? '') !== warning) {
      value = parse(latest)
      body = latest
      warning = response.warning ?? ''
      version++
    }
    isFiltered = response.isFiltered === true
    // New permissions end a wait on a client agent, but show only in a request that does not block.
    mustReread = isFiltered && response.index === index && target !== path && pollInterval === undefined
    index = response.index
    return mustReread ? { ...response, index: '' } : response
  }
  const latestResult = (): TemplateQueryResult => ({
    value,
    isFiltered,
    ...(kind === 'query' && { failover: { body: body ?? '', warning } }),
  })
  const live = liveQuery(
    { path, read: text => text, pick: () => version },
    {
      source: { get },
      clock,
      retryDelay: failures => retryDelay(retry, failures),
      ...(pollInterval !== undefined && { pollInterval }),
      onError: (error, failures, isRejected) => {
        const failure = failureOf(error, path, failures <= retry.attempts)
        rejection = isRejected ? failure : undefined
        input.update(input.result, failure)
      },
      onResponse: () => {
        // A changed result is delivered below.
        const { result } = input
        if (stop.aborted || input.isLoading || result === undefined || result.value !== value) return
        input.update(result.isFiltered === isFiltered ? result : latestResult(), rejection)
      },
    },
  )
  for await (const _ of live.results(stop)) if (!stop.aborted) input.update(latestResult(), rejection)
}

/**
 * ACLs remove entries from a result silently. If that leaves nothing, the token is probably the wrong one, and the
 * result must not empty a file.
 */
function validated(response: TemplateApiResponse, secrets: SecretMask): TemplateApiResponse {
  const { status, body, hint = '', isFiltered = false } = response
  if (status !== 200 && status !== 404) {
    const hintText = [secrets.mask(body, 0, 500).trim(), hint].filter(Boolean).join('; ')
    if (status === 403 && meansUnknownToken(body))
      throw new MusterError('ACL_NOT_FOUND', 'ACL not found', { status, hint: hintText })
    throw new MusterError('TEMPLATE_QUERY', status === 403 ? 'permission denied' : `status ${status}`, {
      status,
      hint: hintText,
    })
  }
  if ((isFiltered || hint !== '') && emptyResult.test(body))
    throw new MusterError('TEMPLATE_QUERY', 'ACLs hide the whole result from the token', { status: 403, hint })
  return response
}

function failureOf(error: unknown, path: string, hasAttempts: boolean): QueryFailure {
  // A parser's message quotes the response.
  if (error instanceof SyntaxError) return { reason: 'the response is not JSON', detail: '', isTransient: hasAttempts }
  const { status = 500, hint = '' } = error instanceof MusterError ? error : {}
  const isTokenUnknown = errorCode(error) === 'ACL_NOT_FOUND'
  return {
    reason: errorMessage(error),
    detail: hint,
    isTransient: hasAttempts && (status >= 500 || status === 429),
    isRemote: (status >= 500 && /[?&]dc=/.test(path)) || isTokenUnknown,
    isTokenUnknown,
  }
}
