import { commandClock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { countKv, countRecords, readArchive, type ConsulRecord, type SavedState } from '../../backup/index.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { fileArgument, readSnapshot } from './snapshot-file.js'
import { table } from '../output/table.js'

export const command: CliCommand = {
  usage: 'snapshot inspect [options] FILE',
  description:
    'Verifies a snapshot file and shows its metadata and contents. For a Consul snapshot, also shows what muster does not restore. Needs no agent.',
  examples: [
    ['muster snapshot inspect backup.snap', 'totals by type'],
    ['muster snapshot inspect -kvdetails -kvdepth=1 backup.snap', 'also totals by the first key segment'],
    ['muster snapshot inspect -format=json backup.snap', 'for scripts'],
  ],
  flags: [
    formatFlag,
    boolFlag('kvdetails', 'show KV totals by key prefix'),
    stringFlag('kvdepth', 'NUMBER', 'number of key segments in a prefix (default 2)'),
    stringFlag('kvfilter', 'PREFIX', 'only keys with this prefix'),
  ],
  async run(flags, io) {
    const file = fileArgument(flags, io)
    const json = wantsJson(flags)
    const depth = Number(flagValue(flags, 'kvdepth') ?? '2')
    if (!Number.isInteger(depth) || depth < 1)
      throw new MusterError('USAGE', `-kvdepth: "${flagValue(flags, 'kvdepth') ?? ''}" is not a positive integer`)
    const saved = await readSnapshot(file, readArchive)
    const keys = flagIsSet(flags, 'kvdetails') ? countKv(saved, depth, flagValue(flags, 'kvfilter') ?? '') : undefined
    const notRestored = saved.writer === 'consul' ? await skippedRecordsOf(saved.records) : undefined
    if (json) printJson(io, summaryJson(saved, keys, notRestored), ' '.repeat(3))
    else io.out(pretty(saved, keys, io.width, notRestored))
    return 0
  },
}

/**
 * Lists what restoring a Consul archive would skip. The module is imported lazily because only such archives need it.
 */
async function skippedRecordsOf(records: readonly ConsulRecord[]): Promise<readonly string[]> {
  const { consulEntries, formatSkipped: leftOutLine } = await import('../../migration/index.js')
  const { leftOut } = await consulEntries(records, { clock: commandClock, datacenter: '' })
  return leftOut.map(leftOutLine)
}

type KvTotals = ReturnType<typeof countKv> | undefined

const total = (sums: readonly { readonly size: number }[]): number => sums.reduce((sum, { size }) => sum + size, 0)

function pretty(
  saved: SavedState,
  keys: KvTotals,
  width: number | undefined,
  notRestored: readonly string[] = [],
): string {
  const { meta } = saved
  const types = countRecords(saved)
  const parts = [
    table(
      [
        ['ID', meta.ID],
        ['Size', String(meta.Size)],
        ['Index', String(meta.Index)],
        ['Term', String(meta.Term)],
        ['Version', String(meta.Version)],
      ].map(indent),
    ),
    sizeTable(
      'Type',
      types.map(one => ({ ...one, name: one.type })),
    ),
  ]
  if (keys !== undefined)
    parts.push(
      sizeTable(
        'Key Name',
        keys.map(one => ({ ...one, name: one.prefix })),
        width,
      ),
    )
  if (notRestored.length > 0)
    parts.push([' muster does not restore:', ...notRestored.map(line => `   ${line}`), ''].join('\n'))
  return parts.join('\n')
}

function sizeTable(title: string, rows: readonly { name: string; count: number; size: number }[], width?: number) {
  const rule = ['----', '----', '----']
  const cells = rows.map(({ name, count, size }) => [name, String(count), formatSize(size)])
  const all = [[title, 'Count', 'Size'], rule, ...cells, rule, ['Total', '', formatSize(total(rows))]]
  return table(all.map(indent), { width })
}

function summaryJson(saved: SavedState, keys: KvTotals, notRestored: readonly string[] | undefined): object {
  const { meta } = saved
  const types = countRecords(saved)
  return {
    Meta: {
      ID: meta.ID,
      Size: meta.Size,
      Index: meta.Index,
      Term: meta.Term,
      Version: meta.Version,
      Build: meta.Build,
      Datacenter: meta.Datacenter,
    },
    Stats: types.map(({ type, count, size }) => ({ Name: type, Count: count, Sum: size })),
    TotalSize: total(types),
    ...(keys !== undefined && {
      StatsKV: keys.map(({ prefix, count, size }) => ({ Name: prefix, Count: count, Sum: size })),
      TotalSizeKV: total(keys),
    }),
    ...(notRestored !== undefined && { NotRestored: notRestored }),
  }
}

const indent = ([first = '', ...rest]: readonly string[]): readonly string[] => [` ${first}`, ...rest]

/** Formats a size such as `218B` or `3.3KB`. */
function formatSize(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB']
  let size = bytes
  let unit = 0
  while (size >= 1024 && unit < units.length - 1) {
    size /= 1024
    unit++
  }
  return `${unit === 0 ? size : Number(size.toFixed(1))}${units[unit] ?? ''}`
}
