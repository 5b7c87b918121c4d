import path from 'node:path'
import type { Diagnostic } from '../types.js'
import { grouped } from '../../lib/data/grouped.js'
import { listAtMost } from '../../lib/text/list-at-most.js'

/** The diagnostics of one agent's configuration. */
interface Validated {
  /** The file or directory that no other agent has. */
  readonly own: string
  readonly diagnostics: readonly Diagnostic[]
}

/** Maximum paths that a message names. */
const maxNamed = 3

/**
 * Lists each diagnostic of several configurations once. One that only some of them have names those, unless its
 * position does.
 */
export function mergeDiagnostics(all: readonly Validated[]): readonly Diagnostic[] {
  if (all.length === 1) return all.flatMap(({ diagnostics }) => diagnostics)
  const found = all.flatMap(({ own, diagnostics }) => diagnostics.map(diagnostic => ({ own, diagnostic })))
  return [...grouped(found, ({ diagnostic }) => JSON.stringify(diagnostic)).values()].flatMap(same => {
    const diagnostic = same[0]?.diagnostic
    if (diagnostic === undefined) return []
    const owners = [...new Set(same.map(({ own }) => own))]
    if (owners.length === all.length || owners.some(own => contains(own, diagnostic.at?.file))) return diagnostic
    return { ...diagnostic, message: `with ${listAtMost(owners, maxNamed)}: ${diagnostic.message}` }
  })
}

const contains = (own: string, file: string | undefined): boolean =>
  file !== undefined && (path.resolve(file) + path.sep).startsWith(path.resolve(own) + path.sep)
