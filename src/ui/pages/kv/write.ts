import { ApiError, apiErrorOf, request, withQuery } from '../../api.js'
import { texts } from '../../texts.js'
import { isNormalizedAway, pathOf } from './path.js'

const { kv: words } = texts

export interface Entry {
  readonly Key: string
  readonly Value: string | null
  readonly ModifyIndex: number
  readonly Session?: string
}

/** Decodes a base64 value from the API. Returns undefined if it is not valid UTF-8. */
export function textOf(value: string | null): string | undefined {
  const bytes = Uint8Array.from(atob(value ?? ''), letter => letter.charCodeAt(0))
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

const base64Of = (text: string): string =>
  btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''))

/** Returns the decoded size of a base64 value. */
export const bytesOf = (value: string | null): number => atob(value ?? '').length

/** A transaction in which an operation failed, so that none was applied. */
class RolledBack extends ApiError {
  /** The index of the operation that failed. */
  readonly at: number

  constructor({ message, status, hint }: ApiError) {
    const [first] = (JSON.parse(message) as { Errors: { OpIndex: number; What: string }[] }).Errors
    super(first?.What ?? message, status, hint)
    this.at = first?.OpIndex ?? 0
  }
}

/**
 * Runs a transaction. Operations and results are JSON text, because a JavaScript number would round 64-bit flags.
 * @throws ApiError
 */
async function transact(operations: readonly string[], dc: string): Promise<string> {
  const body = `[${operations.map(operation => `{"KV":${operation}}`).join()}]`
  try {
    return await (await request('PUT', withQuery('/v1/txn', { dc }), body)).text()
  } catch (error) {
    const isRolledBack = error instanceof ApiError && error.status === 409 && error.message.startsWith('{')
    throw isRolledBack ? new RolledBack(error) : error
  }
}

/**
 * Writes a value with check-and-set on `index` (0: the key must not exist), and preserves the key's flags.
 * @throws ApiError, also if the key has changed
 */
export async function writeKey(Key: string, value: string, index: number, dc: string): Promise<void> {
  const current = index === 0 ? '' : await transact([JSON.stringify({ Verb: 'get-or-empty', Key })], dc)
  const flags = /[{,]\s*"Flags":\s*(\d+)/.exec(current)?.[1] ?? '0'
  // A browser or a proxy could normalize the path. Other keys avoid a transaction, whose limit allows smaller values.
  if (isNormalizedAway(Key)) {
    const fields = JSON.stringify({ Verb: 'cas', Key, Value: base64Of(value), Index: index })
    await transact([`${fields.slice(0, -1)},"Flags":${flags}}`], dc)
    return
  }
  const response = await request('PUT', withQuery(`/v1/kv/${pathOf(Key)}`, { cas: String(index), flags, dc }), value)
  if ((await response.text()).trim() !== 'true') throw new ApiError(index === 0 ? words.exists : words.stale, 409, '')
}

/** The lowest limit of any `consul_version`. */
const maxOperations = 64

/**
 * Deletes exactly these entries with check-and-set. They may need several transactions, so it first checks them all.
 * @throws ApiError that says how many were deleted
 */
export async function deleteKeys(entries: readonly Entry[], dc: string): Promise<void> {
  const batches = Array.from({ length: Math.ceil(entries.length / maxOperations) }, (_, at) =>
    entries.slice(at * maxOperations, (at + 1) * maxOperations),
  )
  const apply = (Verb: string, batch: readonly Entry[]): Promise<string> =>
    transact(
      batch.map(({ Key, ModifyIndex }) => JSON.stringify({ Verb, Key, Index: ModifyIndex })),
      dc,
    )
  for (const batch of batches) {
    await apply('check-index', batch).catch((error: unknown) => {
      if (!(error instanceof RolledBack)) throw error
      throw new ApiError(words.changedSince(batch[error.at]?.Key ?? ''), error.status, texts.draft.reviewHint)
    })
  }
  for (const [at, batch] of batches.entries()) {
    await apply('delete-cas', batch).catch((error: unknown) => {
      const { message, status, hint } = apiErrorOf(error)
      throw at === 0 ? error : new ApiError(words.stopped(at * maxOperations, entries.length, message), status, hint)
    })
  }
}
