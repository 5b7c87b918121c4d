import { yieldIfDue } from '../../../lib/async/in-slices.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { MessageReader } from '../../rpc/index.js'
import { readDescribedToken, type DescribedToken } from '../token-resolver.js'
import { isExact, readUpdate } from './view-messages.js'
import type { SavedView } from './views-types.js'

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
  readonly token?: DescribedToken & { readonly hash: string }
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

/** @throws if the text is not such a file */
export function decodeViewsFile(text: string): ViewsFile {
  const [first, ...lines] = text
    .trimEnd()
    .split('\n')
    .map((line): unknown => JSON.parse(line))
  const head = new MessageReader(first, 'the first line')
  const views = lines.map(line => ({ datacenter: fieldsOf(line).datacenter, ...readUpdate(line) }))
  return {
    nodeId: head.text('nodeId'),
    datacenter: head.text('datacenter'),
    ...(head.has('token') && {
      token: { ...readDescribedToken(fieldsOf(first).token), hash: head.object('token').text('hash') },
    }),
    datacenters: head.list('datacenters', 1024, value => {
      const one = new MessageReader(value, 'a datacenter')
      const name = one.text('name')
      return {
        name,
        currentAt: one.number('currentAt'),
        views: views.filter(({ datacenter, kind }) => datacenter === name && !isExact(kind)),
      }
    }),
  }
}
