import type { CatalogCommand, CatalogReads } from '../api.js'
import { withoutRevisions } from '../fields.js'
import { nodeKey, originKey } from '../keys.js'
import type { Check } from '../types.js'
import { drafted, type CatalogDraft } from './draft.js'

/** A check that a server has run for a node without an agent. */
export interface ExternalCheck {
  readonly node: string
  readonly id: string
  /** Whether the stored check is still the one that ran. May read only the check, its node and that node's origin. */
  readonly isCurrent: (state: CatalogReads, stored: Check) => boolean
}

export interface ExternalResult extends ExternalCheck {
  /** Undefined retains the stored status. */
  readonly status: string | undefined
  readonly output: string
}

/** Returns the stored check if it is current, and requires that it still is at commit. */
function currentCheck(draft: CatalogDraft, state: CatalogReads, { node, id, isCurrent }: ExternalCheck) {
  const stored = state.checks.get(node, id)
  if (stored === undefined || !isCurrent(state, stored)) return undefined
  const name = node.toLowerCase()
  draft.requireCheckUnchanged(stored)
  draft.requireUnchanged(nodeKey(node), draft.nodeNamed(node)?.modified)
  draft.requireUnchanged(originKey('node', name), state.origins.get('node', name)?.modified)
  return stored
}

/**
 * Writes the results of checks that are still current, and returns those that changed a status.
 * @param now Unix milliseconds
 */
export const putCheckResults = (
  results: readonly ExternalResult[],
  now: number,
): CatalogCommand<readonly ExternalResult[]> =>
  drafted((draft, state) =>
    results.filter(result => {
      const stored = currentCheck(draft, state, result)
      if (stored === undefined) return false
      const { status = stored.status, output } = result
      draft.putCheck({ ...withoutRevisions(stored), status, output, since: now })
      return status !== stored.status
    }),
  )

/** Deletes the service of a check that is still current and critical. Returns whether it did. */
export const reapCriticalService = (check: ExternalCheck): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const stored = currentCheck(draft, state, check)
    const service = stored?.status === 'critical' ? state.services.get(stored.node, stored.serviceId) : undefined
    if (service !== undefined) draft.deleteService(service)
    return service !== undefined
  })
