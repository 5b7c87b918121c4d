import { tableOf, type Catalog } from '../../catalog/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import type { ProblemSource } from './problem-list.js'

const registerAgain = 'restart the agent of that node, or repeat the registration if the node has no agent'

const remedies: ReadonlyMap<string, string> = new Map([
  ['kv', 'write each key again with "muster kv put", or delete it with "muster kv delete"'],
  ['member', 'restart the agent that has this node ID'],
  ['node', registerAgain],
  ['service', registerAgain],
  ['check', registerAgain],
])

/** The entries of the store that this server cannot decode, as one problem for each table. */
export const unreadableEntryProblems =
  (catalog: Pick<Catalog, 'unreadableKeys'>): ProblemSource =>
  ({ authorizer }) =>
    [...grouped(catalog.unreadableKeys.keys(), tableOf)].map(([table, keys]) => {
      const names = keys.map(key => key.slice(table.length + 1))
      // The keys of other tables contain IDs that act as credentials, such as those of sessions.
      const isVisible = (name: string): boolean =>
        table === 'kv' ? authorizer.allows('key', 'read', name) : authorizer.allows('acl', 'write')
      const remedy =
        remedies.get(table)
        ?? `restore a snapshot with "muster snapshot restore${table.startsWith('acl-') ? ' -acl' : ''} FILE"`
      return {
        code: 'catalog-unreadable',
        subject: table,
        cause: `the store is damaged, or another program has written to it: this server cannot decode ${countWithNames(names, 'key', isVisible)} of the table "${table}"`,
        remedy: `if the problem etcd-data-differs is listed too, follow its remedy; otherwise ${remedy}`,
      }
    })
