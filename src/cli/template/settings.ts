import { sep } from 'node:path'
import {
  completeTemplate,
  diagnosticLine,
  parseWait,
  readTemplateFiles,
  type DeclaredTemplate,
  type Diagnostic,
  type TemplateFiles,
} from '../../config/index.js'
import type { RunSettings } from '../../consumers/standalone/index.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, parseFlags, type ParsedFlags } from '../../lib/process/flags.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import type { Io } from '../output/io.js'
import { ineffectiveFlags, ineffectiveKeys, templateFlags } from './flags.js'
import { execSettings, logSettings, retryPolicy, signalsOf } from './values.js'

export interface TemplateSettings extends RunSettings {
  /** The command line, on top of what the files set. */
  readonly flags: ParsedFlags
}

/**
 * Combines the flags, the `-config` files and consul-template's variables. Prints their diagnostics.
 * @param previous the settings in use, whose files must not be skipped when they break
 * @throws MusterError USAGE or CLI_SETTINGS
 */
export function readSettings(cliFlags: ParsedFlags, io: Io, previous?: RunSettings): TemplateSettings {
  const files = readTemplateFiles(cliFlags.values.get('config') ?? [], {
    required: previous?.files ?? [],
    inline: io.env.CT_LOCAL_CONFIG ?? '',
    validate: settingProblem,
  })
  for (const diagnostic of files.diagnostics) io.err(`${diagnosticLine(diagnostic)}\n`)
  if (files.diagnostics.some(({ severity }) => severity === 'error'))
    throw new MusterError('CLI_SETTINGS', 'the configuration has errors')
  for (const { name, help } of ineffectiveFlags)
    if (cliFlags.values.has(name)) io.err(`Warning: -${name} has ${help}\n`)
  const flags = merged(files.settings, cliFlags, io)
  const dry = flagIsSet(flags, 'dry')
  const exec = execSettings(flags)
  const templates = new Map<string, DeclaredTemplate>()
  const fromFlags = (cliFlags.values.get('template') ?? []).map(text =>
    templateOf(text, dry || flagIsSet(flags, 'parse-only')),
  )
  for (const declared of [...files.templates, ...fromFlags]) {
    const { destination } = declared.definition
    if (templates.delete(destination))
      io.err(`Warning: two templates have the destination ${destination}; the later one is used\n`)
    templates.set(destination, withDefaults(declared, flags))
  }
  if (templates.size === 0 && exec === undefined)
    throw new MusterError('USAGE', 'no template is given', { hint: 'add -template IN:OUT, or -config' })
  return {
    flags,
    files: files.files,
    templates,
    dry,
    once: flagIsSet(flags, 'once'),
    exec: dry ? undefined : exec,
    signals: signalsOf(flags, exec !== undefined),
    retry: retryPolicy(flags),
    log: logSettings(flags),
    pidFile: flagValue(flags, 'pid-file') ?? '',
  }
}

type TemplateFileSetting = TemplateFiles['settings'][number]

const otherSpellings: Readonly<Record<string, string>> = {
  'consul': 'consul.address',
  'parseonly': 'parse_only',
  'wait.bool': 'wait.enabled',
  'exec.env.whitelist': 'exec.env.allowlist',
  'exec.env.blacklist': 'exec.env.denylist',
}
const keyOf = ({ key }: TemplateFileSetting): string =>
  (Object.hasOwn(otherSpellings, key) ? otherSpellings[key] : key) ?? key
const flagOf = (setting: TemplateFileSetting) => templateFlags.find(({ key }) => key === keyOf(setting))
/** Keys that have no flag of their own. */
const partKeys = /^(?:wait\.(?:enabled|min|max)|consul\.(?:auth\.(?:enabled|username|password)|ssl\.ca_cert_bytes))$/

/** Returns the values of the flag for a setting. @throws MusterError USAGE */
function valuesOf(setting: TemplateFileSetting): readonly string[] {
  const { value, key } = setting
  const flag = flagOf(setting)
  const isList = flag?.repeatable === true
  if (isList && typeof value === 'string') return value.split(',').filter(isNonEmpty)
  if (isList || flag?.name === 'exec') {
    const words = [value].flat()
    if (words.every(word => typeof word === 'string')) return words
    throw new MusterError('USAGE', `"${key}" takes a string or a list of strings`)
  }
  if (typeof value === 'object') throw new MusterError('USAGE', `"${key}" takes a single value`)
  const text = `${value as string | number | boolean}`
  // An empty value unsets a key, but for a signal it means none.
  if (text === '') return flag?.placeholder === 'SIGNAL' ? [text] : []
  // Go counts a duration in nanoseconds.
  if (typeof value === 'number' && (flag?.placeholder === 'DURATION' || key.startsWith('wait.m'))) return [`${text}ns`]
  return flag === undefined ? [text] : (parseFlags([flag], [`-${flag.name}=${text}`]).values.get(flag.name) ?? [])
}

/** Converts the settings to flags. A later value replaces an earlier one, except that lists add up. */
function merged(settings: readonly TemplateFileSetting[], cliFlags: ParsedFlags, { env }: Io): ParsedFlags {
  const values = new Map<string, readonly string[]>()
  const set = (name: string, list: readonly string[]): void => {
    const adds = templateFlags.some(flag => flag.name === name && flag.repeatable === true)
    values.set(name, adds ? [...(values.get(name) ?? []), ...list] : list)
  }
  for (const setting of settings)
    if (flagOf(setting) !== undefined || partKeys.test(keyOf(setting)))
      set(flagOf(setting)?.name ?? keyOf(setting), valuesOf(setting))
  const combine = (name: string, key: string, first: string, second: string): void => {
    const [enabled, a, b = ''] = ['enabled', first, second].map(part => values.get(`${key}.${part}`)?.[0])
    if (a !== undefined && enabled !== 'false') set(name, [`${a}:${b}`])
  }
  combine('wait', 'wait', 'min', 'max')
  combine('consul-auth', 'consul.auth', 'username', 'password')
  for (const [name, list] of cliFlags.values) set(name, list)
  const level = [env.CT_LOG, env.CONSUL_TEMPLATE_LOG, env.CONSUL_TEMPLATE_LOG_LEVEL].find(isNonEmpty)
  if (level !== undefined && values.get('log-level')?.[0] === undefined) set('log-level', [level.trim()])
  return { values, positional: [] }
}

function settingProblem(setting: TemplateFileSetting): Diagnostic | undefined {
  const { key } = setting
  if (flagOf(setting) !== undefined || partKeys.test(keyOf(setting))) {
    try {
      valuesOf(setting)
      return undefined
    } catch (error) {
      return { severity: 'error', code: 'bad-value', message: errorMessage(error) }
    }
  }
  if (ineffectiveKeys.test(key))
    return { severity: 'warning', code: 'no-effect', message: `"${key}" has no effect in muster` }
  const near = nearest(
    key,
    templateFlags.flatMap(flag => flag.key ?? []),
  )
  return {
    severity: 'error',
    code: 'unknown-key',
    message: `"${key}" is not a key of muster template`,
    ...(near !== undefined && { hint: didYouMean(near) }),
  }
}

/** Splits IN:OUT:COMMAND. On Windows, the colon of `C:\` or `C:/` at the start of a part does not separate. */
export const splitTemplateFlag = (text: string, separator: string = sep): readonly string[] =>
  text.split(separator === '/' ? ':' : /(?<!(?:^|:)[a-z]):|:(?![\\/])/i)

function templateOf(text: string, writesNothing: boolean): DeclaredTemplate {
  const [source = '', destination = writesNothing ? `${source}.out` : '', ...command] = splitTemplateFlag(text)
  if (source === '' || destination === '')
    throw new MusterError('USAGE', '-template needs a source and a destination', {
      hint: 'write -template IN:OUT[:COMMAND]',
    })
  const { definition, problems } = completeTemplate({ source, destination, command: command.join(':') })
  if (definition === undefined) throw new MusterError('USAGE', `-template: ${problems[0]?.message ?? ''}`)
  return { definition, origin: { file: '-template', line: 1, column: 1 } }
}

function withDefaults({ definition, origin }: DeclaredTemplate, flags: ParsedFlags): DeclaredTemplate {
  const text = flagValue(flags, 'wait') ?? '0'
  const wait = parseWait(text)
  if (wait === undefined)
    throw new MusterError('USAGE', `-wait: "${text}" is not a minimum and a larger maximum`, {
      hint: 'write e.g. 2s:10s',
    })
  return {
    origin,
    definition: {
      ...definition,
      wait: definition.wait ?? wait,
      leftDelimiter: definition.leftDelimiter || (flagValue(flags, 'default-left-delimiter') ?? ''),
      rightDelimiter: definition.rightDelimiter || (flagValue(flags, 'default-right-delimiter') ?? ''),
      errorFatal: definition.errorFatal ?? flagIsSet(flags, 'template-error-fatal'),
    },
  }
}
