import path from 'node:path'
import { directoryPrefix } from '../../config/index.js'
import { chunks } from '../../lib/data/chunks.js'
import { fieldsOf, objectsOf, tryParseJson, tryParseObject } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import { printable } from '../../lib/text/printable.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { readOrigins } from '../../api-client/origins.js'
import type { CliCommand } from '../command.js'
import { errorLines } from '../output/error-lines.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { allFlag, checkAllFlag } from './all-flag.js'
import { keyArgument, kvQuery } from '../../api-client/kv.js'
import { planSync, readKeyFiles, type KeyChange } from './sync-plan.js'
import { writeChanges, type SyncProgress } from './write-batches.js'

export const command: CliCommand = {
  usage: 'kv sync [options] DIR PREFIX',
  description:
    'Writes each file in DIR to a key under PREFIX, unless the key has that value already: + added, ~ changed, - deleted. Never prints values. Also works with Consul.',
  exits: [
    [0, 'the keys match the files; with -plan, there are no changes'],
    [1, 'a file or a write failed, or a key that differs from its file is declared or locked'],
    [2, 'with -plan: there are changes'],
  ],
  examples: [
    ['muster kv sync config config/ -plan', 'preview the changes'],
    ['muster kv sync config config/ -delete', 'also delete the keys that have no file'],
  ],
  interspersed: true,
  flags: [
    boolFlag('plan', 'show what would be written without writing it'),
    boolFlag('delete', 'delete the keys under PREFIX that have no file'),
    ...[allFlag, formatFlag, ...clientFlags, ...serverFlags, ...tenancyFlags],
  ],
  async run(flags, io) {
    const json = wantsJson(flags)
    const isPlan = flagIsSet(flags, 'plan')
    const client = await ApiClient.connect(flags, io)
    const { changes, blocked, extra, isFiltered } = await compare(client, flags, io.cwd)
    const progress: SyncProgress = blocked.some(({ op }) => op !== 'remove')
      ? { applied: 0, unknown: 0, error: new MusterError('CLI_DATA', 'a key that differs from its file is read-only') }
      : await writeChanges(client, isPlan ? [] : changes, io.interrupted)
    const { applied, unknown, error } = progress
    const stateOf = (i: number) =>
      isPlan ? 'planned' : i < applied ? 'written' : i < applied + unknown ? 'unknown' : 'not-written'
    if (json)
      printJson(io, {
        Changes: changes.map(({ op, key }, i) => ({ Op: op, Key: key, State: stateOf(i) })),
        Skipped: blocked.map(({ op, key, reason }) => ({ Op: op, Key: key, Reason: reason })),
        WithoutFile: extra,
        FilteredByACLs: isFiltered,
        Error: error?.message ?? '',
      })
    else {
      io.out(changes.map((change, i) => line(change, remarks[stateOf(i)])).join(''))
      io.out(blocked.map(change => line(change, `skipped: ${change.reason}`)).join(''))
      io.out(`${summary(isPlan ? changes : changes.slice(0, applied), isPlan, progress)}\n`)
      if (extra > 0) io.err(`note: -delete would also delete ${extra} ${extra === 1 ? 'key' : 'keys'} without a file\n`)
    }
    if (isFiltered) io.err('note: the token cannot read some keys under the prefix, which are left as they are\n')
    if (error !== undefined) io.err(errorLines('Error', error))
    return error !== undefined ? 1 : isPlan && changes.length > 0 ? 2 : 0
  },
}

/** Reads the files and the keys. `extra` counts the deletions that are left out for lack of `-delete`. */
async function compare(client: ApiClient, flags: ParsedFlags, cwd: string) {
  const [directory = '', given = '', ...more] = flags.positional
  // An empty argument is more likely an unset shell variable than the whole KV store.
  if (directory === '' || given === '' || more.length > 0)
    throw new MusterError('USAGE', 'a directory and a prefix are required', { hint: 'the prefix of all keys is /' })
  const deletes = flagIsSet(flags, 'delete')
  if (flagIsSet(flags, 'all') && !deletes)
    throw new MusterError('USAGE', '-all has no effect without -delete', { hint: 'add -delete, or remove -all' })
  if (deletes && !flagIsSet(flags, 'plan')) checkAllFlag(flags, given)
  const prefix = directoryPrefix(keyArgument(given))
  const maxValueSize = await valueLimit(client)
  const files = await readKeyFiles({ path: path.resolve(cwd, directory), isDirectory: true, prefix, maxValueSize })
  if (deletes && files.size === 0)
    throw new MusterError('CLI_DATA', `${directory} has no files, so nothing was deleted`, {
      hint: 'to delete all keys under the prefix, use "muster kv delete -recurse"',
    })
  const { pairs, isFiltered } = await kvQuery(client, prefix, { recurse: '', consistent: '' })
  const plan = planSync(files, pairs, await readOrigins(client, 'key', { prefix, consistent: '' }))
  await assertReadable(client, plan.changes)
  const isRequested = ({ op }: KeyChange): boolean => deletes || op !== 'remove'
  const changes = plan.changes.filter(isRequested)
  return { changes, blocked: plan.blocked.filter(isRequested), extra: plan.changes.length - changes.length, isFiltered }
}

/** The agent's `limits.kv_max_value_size`, or its default if the token lacks agent:read. */
async function valueLimit(client: ApiClient): Promise<number> {
  const { body } = await client.request('GET', '/v1/agent/self').catch(() => ({ body: '' }))
  return Number(fieldsOf(tryParseObject(body)?.DebugConfig).KVMaxValueSize) || 512 * 1024
}

/**
 * A key that ACLs hide looks absent, and not every server reports that it has filtered a list.
 * @throws MusterError CLI_ANSWER
 */
async function assertReadable(client: ApiClient, changes: readonly KeyChange[]): Promise<void> {
  const checks = changes.flatMap(({ op, key }) =>
    op === 'add' ? { Resource: 'key', Segment: key, Access: 'read' } : [],
  )
  for (const batch of chunks(checks, checksPerRequest)) {
    const { status, body } = await client.request('POST', '/v1/internal/acl/authorize', {}, JSON.stringify(batch))
    // ACLs are disabled, or Consul is older than 1.7.
    if (status !== 200) return
    const denied = objectsOf(tryParseJson(body)).find(({ Allow }) => Allow === false)
    if (denied !== undefined)
      throw new MusterError('CLI_ANSWER', `the token cannot read ${String(denied.Segment)}, so nothing was written`, {
        hint: 'use a token with key:write on the prefix, or key:read for -plan',
      })
  }
}

const checksPerRequest = 64

const marks = { add: '+', change: '~', remove: '-' } as const
const remarks = { 'planned': '', 'written': '', 'unknown': 'may have been written', 'not-written': 'not written' }

const line = ({ op, key }: KeyChange, remark: string): string =>
  `${printable(`${marks[op]} ${key}${remark === '' ? '' : ` (${remark})`}`)}\n`

function summary(changes: readonly KeyChange[], isPlan: boolean, { error }: SyncProgress): string {
  const count = (op: KeyChange['op']): number => changes.filter(change => change.op === op).length
  if (changes.length === 0 && error === undefined) return 'No changes.'
  const label = isPlan ? 'Plan' : error === undefined ? 'Synced' : 'Stopped'
  return `${label}: ${count('add')} added, ${count('change')} changed, ${count('remove')} deleted`
}
