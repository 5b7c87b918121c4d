import { hostList, type Host } from '../../deploy/index.js'
import { printable } from '../../lib/text/printable.js'
import type { Paint } from '../output/style.js'
import { flagText } from './rollback-command.js'

const maxListed = 100

/** Lists the files that were changed by hand, and the ways to go on. */
export function driftLines(hosts: readonly Pick<Host, 'name' | 'drift'>[], isAllowed: boolean, paint: Paint): string {
  const files = hosts.flatMap(({ name, drift }) => drift.map(({ kind, path }) => `  ${name}: ${kind} ${path}`))
  const label = isAllowed ? paint('yellow', 'Overwriting') : paint('red', 'Stopped')
  const flags = hosts.map(({ name }) => flagText('overwrite', name)).join(' ')
  const lines = [
    `the commit would undo changes that were made by hand on ${hostList(hosts)}:`,
    ...files.slice(0, maxListed),
    ...(files.length > maxListed ? [`  and ${files.length - maxListed} more, which -format=json lists`] : []),
    ...(isAllowed ? [] : [`  To retain a change, commit it. To undo all of these, pass ${flags}.`]),
  ]
  return `${label}: ${lines.map(line => `${printable(line)}\n`).join('')}`
}
