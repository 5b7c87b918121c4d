import { fieldsOf, type Fields } from '../lib/data/plain-data.js'
import { nodeAt } from './read/keys.js'

/**
 * Returns the written settings, in which each key that needs a restart has the value that the agent started with.
 * Reloadable settings are derived from such keys, as an enrolled agent's tokens are from `data_dir` and `node_name`.
 */
export function untilRestart(written: Fields, atStart: Fields, parent: readonly string[] = []): Fields {
  const valueOf = (key: string): unknown => {
    const path = [...parent, key]
    const node = nodeAt(path)
    // For the checks in files, `enable_script_checks` applies at once.
    if (node?.reload === 'live' || key === 'enable_script_checks') return written[key]
    return node?.kind === 'object' ? untilRestart(fieldsOf(written[key]), fieldsOf(atStart[key]), path) : atStart[key]
  }
  const entries = Object.keys({ ...atStart, ...written }).map(key => [key, valueOf(key)] as const)
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}
