import path from 'node:path'
import { decodeText } from '../../lib/text/decode-text.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { tryReadForDisplay } from '../../lib/fs/try-read-file.js'
import {
  diagnosticText,
  expandEnvFlag,
  insecurePortErrors,
  mergeDiagnostics,
  report,
  reporters,
  validatePaths,
  validateText,
  type ConfigFormat,
  type Diagnostic,
  type ReportFormat,
  type Validation,
} from '../../config/index.js'
import type { CliCommand } from '../command.js'
import type { Io } from '../output/io.js'
import { painter, severityPainter, type Paint } from '../output/style.js'
import { userFlag } from './agent-user.js'
import { allDiagnostics } from './all-diagnostics.js'
import { expansionOf } from './expansion.js'
import { isFleetDirectory } from './is-fleet-directory.js'
import { withRootAdvice } from './permission.js'
import { printable } from '../../lib/text/printable.js'
import { count } from '../../lib/text/count.js'
import { readAtMost } from '../../lib/data/read-at-most.js'

/** Maximum bytes read from stdin, the same as for a file. Guards against an endless stream. */
const stdinLimit = 16 * 1024 * 1024

export const command: CliCommand = {
  usage: 'validate [options] PATH...',
  description:
    'Validates configuration files or directories as an agent does at startup. Reports all diagnostics in one pass, each with its file, line and column. In a directory with `deploy.json5`, it validates each host directory and each role as `muster deploy` does. Needs no agent, network or data directory.',
  exits: [
    [0, 'no errors; warnings are allowed unless -strict is set'],
    [1, 'at least one error'],
  ],
  examples: [
    ['muster validate ./conf', 'a directory'],
    ['muster validate .', 'a fleet with deploy.json5'],
    ['muster validate -each -shared=common hosts/*/', 'a directory for each machine'],
    ['muster validate -format=github ./conf', 'annotations in a GitHub workflow'],
    ['muster validate -config-format=hcl - < web.hcl', 'standard input'],
  ],
  interspersed: true,
  flags: [
    stringFlag('config-format', 'json|hcl', 'parse every file in this format, regardless of its extension'),
    stringFlag('format', Object.keys(reporters).join('|'), 'output format for diagnostics (default text)'),
    boolFlag('each', 'validate each PATH on its own, as the configuration of a different agent'),
    stringFlag('shared', 'PATH', 'load this file or directory before each PATH; implies -each', { repeatable: true }),
    expandEnvFlag,
    userFlag,
    boolFlag('quiet', 'print nothing if everything is valid'),
    boolFlag('strict', 'exit with 1 on warnings, too'),
    boolFlag('stdin', 'read standard input; same as the argument -'),
  ],
  async run(flags, io) {
    const reportFormat = flagValue(flags, 'format') ?? 'text'
    if (!isReportFormat(reportFormat))
      throw new MusterError('USAGE', `-format: "${reportFormat}" is not known`, {
        hint: `${Object.keys(reporters).join(', ')} are allowed`,
      })
    const format = flagValue(flags, 'config-format')
    if (format !== undefined && format !== 'json' && format !== 'hcl')
      throw new MusterError('USAGE', `-config-format: "${format}" is not known`, { hint: 'json and hcl are allowed' })
    const isFleet = flags.positional.some(isFleetDirectory)
    const { configurations, diagnostics, isAcceptable, stdin } = isFleet
      ? await validateFleets(flags, io)
      : await validateConfigurations(flags, io, format)
    const files = [...new Set(configurations.flatMap(({ validation }) => validation.files))]
    const valid = flagIsSet(flags, 'strict') ? diagnostics.length === 0 : diagnostics.every(isAcceptable)
    const sourceOf = (file: string): string | undefined => (file === stdinName ? stdin : tryReadForDisplay(file))
    // Machine-readable formats always print a complete document. Text is omitted if there are no diagnostics, or with
    // -quiet if the files are valid.
    const silent = reportFormat === 'text' && (diagnostics.length === 0 || (valid && flagIsSet(flags, 'quiet')))
    if (!silent) {
      const text = report(reportFormat, { diagnostics, files, sourceOf, highlight: severityPainter(io.errColor) })
      if (reportFormat === 'text') io.err(text)
      else io.out(text)
    }
    if (reportFormat === 'text' && valid && !flagIsSet(flags, 'quiet')) {
      io.out(configurations.map(one => validLine(one, painter(io.color))).join(''))
      // The machines of a fleet have their key and their ACLs outside the repository.
      for (const note of isFleet ? [] : portNotes(configurations)) io.out(`note: ${note}\n`)
    }
    return valid ? 0 : 1
  },
}

/** What one agent would load. */
interface Configuration {
  /** With -each, the path that no other agent loads; otherwise ''. */
  readonly own: string
  /** Empty for standard input. */
  readonly paths: readonly string[]
  readonly validation: Validation
}

interface Findings {
  readonly configurations: readonly Configuration[]
  readonly diagnostics: readonly Diagnostic[]
  /** Without -strict. */
  readonly isAcceptable: (diagnostic: Diagnostic) => boolean
  readonly stdin?: string
}

async function validateConfigurations(flags: ParsedFlags, io: Io, format: ConfigFormat | undefined): Promise<Findings> {
  const input = await validateInput(flags, io, format)
  const validated = await Promise.all(
    input.configurations.map(async ({ own, validation, paths }) => ({
      own,
      diagnostics: await allDiagnostics(validation, paths, flagValue(flags, userFlag.name)),
    })),
  )
  const diagnostics = mergeDiagnostics(validated).map(withRootAdvice)
  return { ...input, diagnostics, isAcceptable: ({ severity }) => severity !== 'error' }
}

/** A fleet is valid if `muster deploy` would accept it. */
async function validateFleets(flags: ParsedFlags, io: Io): Promise<Findings> {
  const other = flags.positional.find(one => !isFleetDirectory(one))
  const unused = ['config-format', 'each', 'shared', userFlag.name, 'stdin'].find(name => flags.values.has(name))
  if (other !== undefined || unused !== undefined)
    throw new MusterError(
      'USAGE',
      `${other ?? `-${unused}`} cannot be combined with a directory that has deploy.json5`,
      {
        hint: 'name only directories of fleets; each of their hosts and roles is then validated',
      },
    )
  const { isAdvice, validateFleet } = await import('../../deploy/index.js')
  const fleets = []
  for (const directory of flags.positional) fleets.push(await validateFleet(directory, expansionOf(flags, io)))
  return {
    configurations: fleets.flatMap(one =>
      [...one.validations].map(([own, validation]) => ({ own, paths: [], validation })),
    ),
    diagnostics: fleets.flatMap(({ diagnostics }) => diagnostics),
    isAcceptable: isAdvice,
  }
}

function validLine({ own, validation: { files, services, checks, templates } }: Configuration, paint: Paint): string {
  const counts = [count(files.length, 'file'), count(services, 'service'), count(checks, 'check')]
  if (templates.length > 0) counts.push(count(templates.length, 'template'))
  return `${paint('green', 'Configuration is valid!')} ${own === '' ? '' : `${printable(own)}: `}${counts.join(', ')}.\n`
}

/** These are no diagnostics, because the key, the ACLs or the consent may be elsewhere on the agent's machine. */
function portNotes(configurations: readonly Configuration[]): readonly string[] {
  const all = configurations.map(({ own, validation: { settings } }) => ({
    own,
    diagnostics:
      settings === undefined ? [] : insecurePortErrors(settings, settings.encryption.encrypt !== '', () => undefined),
  }))
  return mergeDiagnostics(all).map(
    error => `unless the agent gets its protection or consent elsewhere, it does not start: ${diagnosticText(error)}`,
  )
}

const stdinName = '<stdin>'

const isReportFormat = (text: string): text is ReportFormat => Object.hasOwn(reporters, text)

async function validateInput(
  flags: ParsedFlags,
  io: Io,
  format: ConfigFormat | undefined,
): Promise<{ configurations: readonly Configuration[]; stdin?: string }> {
  const paths = flags.positional
  const shared = flags.values.get('shared') ?? []
  const isEach = flagIsSet(flags, 'each') || shared.length > 0
  if (flagIsSet(flags, 'stdin') || (paths.length === 1 && paths[0] === '-')) {
    if (isEach || paths.some(one => one !== '-'))
      throw new MusterError('USAGE', 'standard input and paths cannot be checked in one run')
    const stdin = await readAll(io)
    const validation = validateText(stdinName, stdin, format ?? 'json', expansionOf(flags, io))
    return { configurations: [{ own: '', paths: [], validation }], stdin }
  }
  if (paths.length === 0) throw new MusterError('USAGE', 'Must specify at least one config file or directory')
  const options = { ...(format !== undefined && { format }), ...expansionOf(flags, io) }
  const groups = isEach ? separately(paths, shared) : [{ own: '', paths }]
  return { configurations: groups.map(group => ({ ...group, validation: validatePaths(group.paths, options) })) }
}

/** A pattern such as `*` may also match the shared paths, which are then no configuration of their own. */
function separately(paths: readonly string[], shared: readonly string[]): readonly Omit<Configuration, 'validation'>[] {
  const owns = paths.filter(own => !shared.some(one => path.resolve(one) === path.resolve(own)))
  if (owns.length === 0) return [{ own: shared.join(', '), paths: shared }]
  return [...new Set(owns)].map(own => ({ own, paths: [...shared, own] }))
}

async function readAll(io: Io): Promise<string> {
  const tooLarge = (): Error => new MusterError('USAGE', `standard input is longer than ${stdinLimit} bytes`)
  return decodeText(await readAtMost(io.stdin, stdinLimit, tooLarge), 'standard input')
}
