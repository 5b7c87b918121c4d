import { hostList, type Loss } from '../../deploy/index.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { printable } from '../../lib/text/printable.js'
import type { Paint } from '../output/style.js'
import { flagText } from './rollback-command.js'

const maxListed = 20

/** Names what would leave DNS, the files that declare it, and the ways to go on. */
export function lossLines(losses: readonly Loss[], paint: Paint): string {
  const listed = losses.slice(0, maxListed)
  const lines = listed.flatMap(loss => [
    `${paint('red', 'Stopped')}: ${printable(descriptionOf(loss))}`,
    ...(loss.isPermanent ? [] : [`  ${printable(adviceFor(loss))}`]),
  ])
  const names = losses.map(({ name }) => name)
  lines.push(
    names.length > maxListed
      ? `Another ${names.length - maxListed} names would leave DNS; -format=json lists all. If that is intended, pass -allow-removal, or end the commit message with the line "Allow-Removal: NAME". Both accept patterns.`
      : printable(
          `  If that is intended, pass ${names.map(name => flagText('allow-removal', name)).join(' ')}, or end the commit message with the line "Allow-Removal: ${names.join(', ')}".`,
        ),
  )
  return lines.map(line => `${line}\n`).join('')
}

function descriptionOf({ name, hosts, origin, isPermanent }: Loss): string {
  const where = `${hostList(hosts)}${origin === '' ? '' : ` (${origin})`}`
  if (name.includes('=')) {
    const cause =
      origin === ''
        ? `No deployed file retains that setting on ${where}`
        : `The commit changes that setting on ${where}`
    return `lookups that rely on ${name} would fail. ${cause}.`
  }
  if (name.endsWith('.query'))
    return `${name} would leave DNS. After the change on ${where}, that query would be gone or find no healthy instance.`
  return `${name} would leave DNS. The commit takes it away from ${where}, and no other instance ${isPermanent ? 'with that name is healthy' : 'serves it yet'}.`
}

function adviceFor({ gainers, starter }: Loss): string {
  const separately = 'add the new instances in one commit, and remove the old ones in the next'
  if (gainers.length === 0) return `Wait until its new instances are healthy, or ${separately}.`
  if (starter === undefined)
    return `It moves to ${listAtMost(gainers, 3)}, which cannot go first either; ${separately}.`
  const flag = flagText('first', starter)
  return `It moves to ${listAtMost(gainers, 3)}. Pass ${flag} to start there, or ${separately}. If an earlier deployment has failed, deploy its fix alone first.`
}
