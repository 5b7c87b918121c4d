import { objectsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from '../api/client.js'
import { lockKey, responseDeadline } from './types.js'
import { lockRuleIn } from '../../model/api/error-texts.js'

/**
 * The hint of a denial has the rule for one request. Returns the error with the rules for the whole lock in its place.
 * Other errors, and denials that no rule can fix, are returned unchanged.
 */
export async function withLockRules(
  error: unknown,
  client: ApiClient,
  prefix: string,
  limit: number,
): Promise<unknown> {
  if (!(error instanceof MusterError) || error.status !== 403) return error
  const { code, message, status, hint = '' } = error
  const suggested = lockRuleIn(hint)
  if (suggested === undefined) return error
  // Imported lazily, because only a denial needs the policy modules.
  const { ruleFor } = await import('../../policy/index.js')
  const keyRule = (name: string, isPrefix: boolean): string =>
    ruleFor({ resource: 'key', access: 'write', name, isPrefix })
  // The lock key is written last, so everything else was allowed.
  if (suggested === keyRule(lockKey(prefix), false)) return error
  // A semaphore has a key for each session.
  const isPrefix = limit > 1
  const name = isPrefix ? `${prefix}/` : lockKey(prefix)
  const lacksSession = suggested.startsWith('session')
  if (lacksSession && (await mayWrite(client, name, isPrefix))) return error
  const rules = `${lacksSession ? `${suggested} ` : ''}${keyRule(name, isPrefix)}`
  return new MusterError(code, message, { status, hint: hint.replace(suggested, () => rules), cause: error })
}

/** False if the request fails. */
async function mayWrite(client: ApiClient, name: string, isPrefix: boolean): Promise<boolean> {
  const checks = JSON.stringify([{ Resource: 'key', Segment: name, Access: isPrefix ? 'write-prefix' : 'write' }])
  return client.request('POST', '/v1/internal/acl/authorize', {}, checks, responseDeadline()).then(
    ({ body }) => objectsOf(tryParseJson(body))[0]?.Allow === true,
    () => false,
  )
}
