import { boolFlag, flagIsSet, stringFlag } from '../../lib/process/flags.js'
import {
  assertCanPrune,
  importAll,
  recordAndPrune,
  type ImportReport,
  type ImportOutcome,
} from '../../migration/import/index.js'
import { formatSkipped } from '../../migration/index.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { absentText, pruneJson, pruneProblems } from './prune-output.js'
import { connectToSource } from './source.js'
import type { Io } from '../output/io.js'

export const command: CliCommand = {
  usage: 'import -from=ADDRESS [options]',
  description:
    'Copies data from a Consul or muster cluster to this one: keys with their flags, external nodes with their services and checks, prepared '
    + 'queries, policies, roles, tokens, auth methods and binding rules. Adds missing entries and replaces those that differ, so you can repeat it until the last '
    + 'client has migrated. It names what only the destination has, and deletes nothing without -prune. It also works from muster to Consul.',
  examples: [
    ['muster import -from=http://consul:8500 -plan', 'preview the changes'],
    ['muster import -from=http://consul:8500 -from-token=TOKEN', 'from a Consul cluster with ACLs'],
    [
      'muster import -from=http://consul:8500 -prune',
      'also delete the tokens and other objects that Consul no longer has',
    ],
    ['muster import -from=http://muster:8500 -http-addr=http://consul:8500', 'copy back to Consul'],
  ],
  flags: [
    stringFlag('from', 'ADDRESS', 'address of any agent in the source cluster'),
    stringFlag('from-token', 'TOKEN', 'ACL token for the source cluster (default: the value of -token)'),
    boolFlag('plan', 'show what would be written or deleted without doing it'),
    boolFlag('prune', 'delete what was imported from this source and no longer exists there'),
    boolFlag(
      'allow-unprotected',
      'copy data that requires a token in the source even if the destination serves it without one',
    ),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: true,
  async run(flags, io) {
    const isDryRun = flagIsSet(flags, 'plan')
    const json = wantsJson(flags)
    const prunes = flagIsSet(flags, 'prune')
    const clusters = { from: await connectToSource(flags, io), to: await ApiClient.connect(flags, io) }
    if (prunes) await assertCanPrune(clusters)
    const copied = await importAll(clusters, { isDryRun, allowUnprotected: flagIsSet(flags, 'allow-unprotected') })
    const pruned = await recordAndPrune(clusters, copied.created, { isDryRun, prunes })
    const report = { ...copied, failures: [...copied.failures, ...pruned.failures] }
    if (json) printJson(io, { ...reportJson(report), ...pruneJson(pruned) })
    else io.out(report.outcomes.map(outcome => summary(outcome, isDryRun)).join('') + absentText(pruned))
    printProblems(report, io)
    io.err(pruneProblems(pruned, prunes))
    return report.failures.length > 0 || (prunes && pruned.obstacles.length > 0) ? 1 : 0
  },
}

/** Maximum number of names listed for each kind. */
const maxNames = 20

const reportJson = ({ outcomes, skipped, failures, mayBeIncomplete }: ImportReport): object => ({
  Kinds: outcomes.map(({ title, added, changed, same }) => ({
    Kind: title,
    Added: added,
    Replaced: changed,
    Same: same,
  })),
  LeftOut: skipped.all.map(({ what, why, count, names }) => ({ What: what, Why: why, Count: count, Names: names })),
  Errors: failures.map(({ title, name, message }) => ({ Kind: title, Name: name, Error: message })),
  MayMiss: mayBeIncomplete,
})

function printProblems({ skipped, failures, mayBeIncomplete }: ImportReport, io: Io): void {
  if (mayBeIncomplete)
    io.err(
      '  note: the token for -from lacks the global-management policy; entries that it cannot read are not copied\n',
    )
  for (const one of skipped.all) io.err(`  left out: ${formatSkipped(one)}\n`)
  for (const { title, name, message } of failures) io.err(`Error: ${title}: ${name}: ${message}\n`)
}

function summary({ title, added, changed, same }: ImportOutcome, isDryRun: boolean): string {
  const line = `${title}: ${added.length} ${isDryRun ? 'to add' : 'added'}, ${changed.length} ${isDryRun ? 'to replace' : 'replaced'}, ${same} the same\n`
  if (!isDryRun) return line
  const names = [...added.map(name => `  + ${name}\n`), ...changed.map(name => `  ~ ${name}\n`)]
  const more = names.length > maxNames ? `  and ${names.length - maxNames} more\n` : ''
  return line + names.slice(0, maxNames).join('') + more
}
