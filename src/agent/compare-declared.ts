import { difference, type Declared, type DeclaredChange, type DeclaredService, type Origin } from '../config/index.js'
import type { EntryOrigin, LocalReads } from './api.js'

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
 * Compares the current declarations with the previous ones and with the local state in one pass. For files that
 * `isRead` excludes, only `changes` are reported.
 */
export function compareDeclared(
  before: Declared,
  after: Declared,
  local: LocalReads,
  isRead: (file: string) => boolean,
): DeclaredComparison {
  const missing: DeclaredChange[] = []
  const moved: MovedEntry[] = []
  const services = local.services()
  const checks = local.checks()
  /** Whether a service exists after the changes are applied. '' means the node. */
  const stays = (serviceId: string): boolean =>
    serviceId === '' || after.services.has(serviceId) || services.get(serviceId)?.origin.by === 'api'
  const isComplete = ({ definition }: DeclaredService): boolean =>
    definition.checks.every(({ id }) => {
      const check = checks.get(id)
      return check !== undefined && stays(check.serviceId)
    })
  const changes = difference(before, after, {
    service: (declared, id) => {
      const { origin } = declared
      if (!isRead(origin.file)) return
      const known = services.get(id)?.origin
      if (known?.by !== 'file' || !isComplete(declared)) missing.push({ kind: 'service', op: 'add', id, declared })
      else if (hasMoved(known, origin)) moved.push({ kind: 'service', id, at: origin })
    },
    check: (declared, id) => {
      const { origin, definition } = declared
      if (!isRead(origin.file)) return
      const known = checks.get(id)?.origin
      if (known?.by === 'file') {
        if (hasMoved(known, origin)) moved.push({ kind: 'check', id, at: origin })
      } else if (stays(definition.serviceId)) missing.push({ kind: 'check', op: 'add', id, declared })
    },
  })
  return { changes, missing, moved }
}

/** Unchanged files reuse their objects, so comparing by identity is enough. */
const hasMoved = (known: Extract<EntryOrigin, { by: 'file' }>, origin: Origin): boolean => known.at !== origin
