import { MusterError } from '../../lib/errors.js'
import { grouped } from '../../lib/data/grouped.js'
import {
  diagnosticFields,
  diagnosticLine,
  diagnosticText,
  classifyKeys,
  expandEnvFlag,
  type ClassifiedKey,
  type KeyStatus,
} from '../../config/index.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { table } from '../output/table.js'
import { count } from '../../lib/text/count.js'
import { expansionOf } from './expansion.js'
import { withRootAdvice } from './permission.js'

export const command: CliCommand = {
  usage: 'check-config [options] PATH...',
  description:
    'Reports how muster handles each key in Consul configuration files: which keys must change, which have no effect and why, and which work unchanged. '
    + 'Needs no agent and changes nothing.',
  exits: [
    [0, 'an agent would start with these files'],
    [1, 'an agent would not start with these files'],
  ],
  examples: [
    ['muster check-config /etc/consul.d', 'before migrating the files to muster'],
    ['muster check-config -format=json /etc/consul.d', 'for scripts'],
  ],
  interspersed: true,
  flags: [formatFlag, expandEnvFlag],
  run(flags, io) {
    const paths = flags.positional
    if (paths.length === 0) throw new MusterError('USAGE', 'Must specify at least one config file or directory')
    const { keys, others: diagnostics, files } = classifyKeys(paths, expansionOf(flags, io))
    const others = diagnostics.map(withRootAdvice)
    if (wantsJson(flags)) {
      const rows = keys.map(({ key, status, notes, at }) => ({
        Key: key,
        File: at.file,
        Line: at.line,
        Column: at.column,
        Fate: status,
        Notes: notes.map(diagnosticText),
      }))
      printJson(io, { Keys: rows, Others: others.map(diagnosticFields) })
    } else {
      for (const status of statuses)
        io.out(
          section(
            status,
            keys.filter(key => key.status === status),
            io.width,
          ),
        )
      if (others.length > 0) io.out(`Other diagnostics:\n${others.map(one => `  ${diagnosticLine(one)}\n`).join('')}\n`)
      io.out(`${count(keys.length, 'key')} in ${count(files.length, 'file')}\n`)
    }
    const isRejected =
      keys.some(({ status }) => status === 'refused') || others.some(({ severity }) => severity === 'error')
    return Promise.resolve(isRejected ? 1 : 0)
  },
}

/** Keys that need action come first. */
const statuses = ['refused', 'respelled', 'idle', 'kept'] as const

const headings: Readonly<Record<KeyStatus, string>> = {
  refused: 'Must be fixed before an agent can start:',
  respelled: 'Works, but has a newer spelling:',
  idle: 'Has no effect:',
  kept: 'Works unchanged:',
}

/** Extra notes for keys that work unchanged. */
const extraNotes: Readonly<Record<string, string>> = {
  data_dir: "choose another folder: muster does not read Consul's data, and Consul needs it for a rollback",
}

/** Formats one section. A key with the same note in several files is listed once. */
function section(status: KeyStatus, keys: readonly ClassifiedKey[], width: number | undefined): string {
  if (keys.length === 0) return ''
  const rows = [...grouped(keys, one => `${one.key}\n${noteOf(one)}`).values()].map(([first, ...more]) => {
    if (first === undefined) return []
    const { at, key } = first
    const location = `${at.file}:${at.line}:${at.column}${more.length === 0 ? '' : ` and ${more.length} more`}`
    return [`  ${key}`, location, noteOf(first)].filter(cell => cell !== '')
  })
  return `${headings[status]}\n${table(rows, { width })}\n`
}

/** Returns the notes for a key, without the text that the heading already states. */
const noteOf = ({ key, notes }: ClassifiedKey): string =>
  [...notes.map(note => diagnosticText(note).replace(idle, '')), extraNotes[key] ?? ''].filter(Boolean).join('. ')

const idle = /^"[^"]*" has no effect in this version(: )?/
