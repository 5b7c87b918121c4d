import { yieldIfDue } from '../../../lib/async/in-slices.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { number, object, optional } from '../../../lib/json/decoders.js'
import { describedTokenFields, type DescribedToken } from '../token-resolver.js'
import { isExact, viewUpdate } from './view-messages.js'
import type { SavedView } from './views-types.js'
import { items, readMessage, text } from '../../rpc/index.js'

/*
 * The format of the file that lets a client agent serve DNS after a restart during an outage.
 */

/** Size limit of the file. The least recently used views are left out. */
export const maxViewsFileBytes = 16 * 1024 * 1024

/** The DNS views of a client agent on disk: one line of JSON with all but the views, then one line for each view. */
export interface ViewsFile {
  /** The agent that wrote it. */
  readonly nodeId: string
  readonly datacenter: string
  /** With ACLs, the SHA-256 of the DNS token and its permissions as a server last reported them. */
  readonly token?: (DescribedToken & { readonly hash: string }) | undefined
  readonly datacenters: readonly {
    /** '' for the agent's own. */
    readonly name: string
    /** When its views were last known to be current, in Unix ms. */
    readonly currentAt: number
    readonly views: Iterable<SavedView>
  }[]
}

export async function encodeViewsFile({ datacenters, ...head }: ViewsFile): Promise<string> {
  const lines = [
    JSON.stringify({ ...head, datacenters: datacenters.map(({ name, currentAt }) => ({ name, currentAt })) }),
  ]
  let bytes = Buffer.byteLength(lines[0] ?? '') + 1
  for (const { name: datacenter, views } of datacenters) {
    for (const view of views) {
      const line = JSON.stringify({ datacenter, ...view })
      const size = Buffer.byteLength(line) + 1
      if (bytes + size <= maxViewsFileBytes) {
        lines.push(line)
        bytes += size
      }
      await yieldIfDue()
    }
  }
  return `${lines.join('\n')}\n`
}

const headFields = object({
  nodeId: text,
  datacenter: text,
  token: optional(object({ ...describedTokenFields, hash: text })),
  datacenters: items(object({ name: text, currentAt: number }), 1024),
})

/** @throws if the text is not such a file */
export function decodeViewsFile(content: string): ViewsFile {
  const [first, ...lines] = content
    .trimEnd()
    .split('\n')
    .map((line): unknown => JSON.parse(line))
  const head = readMessage('the first line', headFields, first)
  const views = lines.map(line => ({
    datacenter: fieldsOf(line).datacenter,
    ...readMessage('a view', viewUpdate, line),
  }))
  const viewsOf = (name: string) => views.filter(({ datacenter, kind }) => datacenter === name && !isExact(kind))
  return { ...head, datacenters: head.datacenters.map(one => ({ ...one, views: viewsOf(one.name) })) }
}
