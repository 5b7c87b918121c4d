import { difference, type DeclaredChange, type DeclaredService, type Origin } from '../../config/index.js'
import type { LocalReads } from '../api.js'
import type { Declarations, SourceKind } from './source.js'

/** An unchanged entry whose position in the config files has changed. */
interface MovedEntry {
  readonly kind: 'service' | 'check'
  readonly id: string
  readonly at: Origin
}

/** The work that a reload has to do for declared entries. */
export interface DeclaredComparison {
  /** Differences between the previous and current files. */
  readonly changes: readonly DeclaredChange[]
  /** Additions that restore declared entries that an API client removed or replaced. */
  readonly missing: readonly DeclaredChange[]
  /** Unchanged entries whose position moved, for example because lines were added above them. */
  readonly moved: readonly MovedEntry[]
}

/**
 * Compares a source's current declarations with the previous ones and with the local state in one pass. For files that
 * `isRead` excludes, only `changes` are reported.
 */
export function compareDeclared(
  source: SourceKind,
  before: Declarations,
  after: Declarations,
  local: LocalReads,
  isRead: (file: string) => boolean,
): DeclaredComparison {
  const missing: DeclaredChange[] = []
  const moved: MovedEntry[] = []
  const services = local.services()
  const checks = local.checks()
  /** Whether a service exists after the changes are applied. '' means the node. */
  const remains = (serviceId: string): boolean =>
    serviceId === '' || after.services.has(serviceId) || (services.get(serviceId)?.origin.source ?? source) !== source
  const isComplete = ({ definition }: DeclaredService): boolean =>
    definition.checks.every(({ id }) => {
      const check = checks.get(id)
      return check?.origin.source.isDeclarative === true && remains(check.serviceId)
    })
  const changes = difference(before, after, {
    service: (declared, id) => {
      const { origin } = declared
      if (!isRead(origin.file)) return
      const known = services.get(id)?.origin
      if (known?.source !== source || !isComplete(declared))
        missing.push({ kind: 'service', op: 'add', id, declared, isRestored: true })
      else if (known.at !== origin) moved.push({ kind: 'service', id, at: origin })
    },
    check: (declared, id) => {
      const { origin, definition } = declared
      if (!isRead(origin.file)) return
      const known = checks.get(id)?.origin
      if (known?.source === source) {
        if (known.at !== origin) moved.push({ kind: 'check', id, at: origin })
      } else if (remains(definition.serviceId))
        missing.push({ kind: 'check', op: 'add', id, declared, isRestored: true })
    },
  })
  return { changes, missing, moved }
}
