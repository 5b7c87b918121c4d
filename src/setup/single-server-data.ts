import path from 'node:path'
import { countWrittenData, type Catalog } from '../catalog/index.js'
import { MusterError } from '../lib/errors.js'
import type { Declared } from '../config/index.js'
import { readSmallFileBytes } from '../lib/fs/small-files.js'

/**
 * @param declared the files of an agent that remains a server. A client agent cannot declare data, and would lose it.
 * @throws MusterError if the catalog holds data that this agent would not write again
 */
export function assertNoDataLoss(catalog: Catalog, node: string, declared?: Declared): void {
  const all = {
    'keys': [...catalog.kv.keysBelow('')].length,
    'other nodes': [...catalog.nodes.all()].filter(one => one.node.toLowerCase() !== node.toLowerCase()).length,
    'prepared queries': catalog.queries.all().length,
  }
  const owner = declared && { id: node, name: node, initialToken: '', isInitialValue: initialValuesOf(declared) }
  const contents = Object.entries(owner === undefined ? all : countWrittenData(catalog, owner))
    .filter(([kind, count]) => kind in all && count > 0)
    .map(([kind, count]) => `${count} ${kind}`)
  if (contents.length === 0) return
  throw new MusterError(
    'CLUSTER_JOIN_FAILED',
    `this agent has been running as a single server and holds ${contents.join(' and ')} that would be lost`,
    {
      hint: 'save them with "muster snapshot save", then start the agent with -server=false and another -data-dir, or make it one of several servers with -server -bootstrap-expect',
    },
  )
}

/** Returns a test of whether a key still has the value that an entry with `initial: true` has given it. */
export function initialValuesOf({ objects }: Pick<Declared, 'objects'>): (key: string, value: Uint8Array) => boolean {
  const entries = [...objects.values()].flatMap(({ definition }) =>
    'isInitial' in definition && definition.isInitial ? definition : [],
  )
  return (key, value) =>
    entries.some(entry => {
      if (entry.kind === 'prefix')
        return key.startsWith(entry.name) && hasContent(path.join(entry.directory, key.slice(entry.name.length)), value)
      if (entry.name !== key) return false
      return 'file' in entry.content
        ? hasContent(entry.content.file, value)
        : Buffer.from(entry.content.value).equals(value)
    })
}

function hasContent(file: string, content: Uint8Array): boolean {
  try {
    return readSmallFileBytes(file, content.length)?.equals(content) === true
  } catch {
    // The file is longer, or cannot be read.
    return false
  }
}
