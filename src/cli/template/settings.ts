import os from 'node:os'
import {
  completeTemplate,
  diagnosticLine,
  parseWait,
  readTemplateFiles,
  type DeclaredTemplate,
  type Diagnostic,
  type TemplateFiles,
} from '../../config/index.js'
import { defaultRetry, type RetryPolicy } from '../../consumers/template/index.js'
import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, parseFlags, type ParsedFlags } from '../../lib/process/flags.js'
import { nearest } from '../../lib/text/nearest.js'
import { parseDuration } from '../../lib/time/duration.js'
import { clientSettings, type ClientSettings } from '../api/client-settings.js'
import type { Io } from '../output/io.js'
import { ineffectiveKeys, templateFlags } from './flags.js'

export interface TemplateSettings {
  /** The command line, on top of what the files set. */
  readonly flags: ParsedFlags
  readonly templates: ReadonlyMap<string, DeclaredTemplate>
}

/**
 * Combines the flags and the `-config` files. Prints their diagnostics.
 * @throws MusterError USAGE or CLI_SETTINGS
 */
export function readSettings(given: ParsedFlags, io: Io): TemplateSettings {
  const files = readTemplateFiles(given.values.get('config') ?? [])
  const fromFiles = flagsOf(files)
  for (const diagnostic of files.diagnostics) io.err(`${diagnosticLine(diagnostic)}\n`)
  if (files.diagnostics.some(({ severity }) => severity === 'error'))
    throw new MusterError('CLI_SETTINGS', 'the configuration has errors')
  const flags = { values: new Map([...fromFiles.values, ...given.values]), positional: [] }
  const templates = new Map<string, DeclaredTemplate>()
  const fromFlags = (given.values.get('template') ?? []).map(text =>
    templateOf(text, flagIsSet(flags, 'dry') || flagIsSet(flags, 'parse-only')),
  )
  for (const declared of [...files.templates, ...fromFlags]) {
    const { destination } = declared.definition
    if (templates.has(destination))
      throw new MusterError('CLI_SETTINGS', `two templates have the destination ${destination}`)
    templates.set(destination, withDefaults(declared, flags))
  }
  if (templates.size === 0)
    throw new MusterError('USAGE', 'no template is given', { hint: 'add -template IN:OUT, or -config' })
  return { flags, templates }
}

/** Converts the settings in files to flags, and adds diagnostics for those that have none. */
function flagsOf({ settings, diagnostics }: TemplateFiles): ParsedFlags {
  const values = new Map<string, string>()
  const partKeys = /^(?:wait\.(?:enabled|min|max)|consul\.auth\.(?:enabled|username|password))$/
  for (const { key, value, at } of settings) {
    const isKnown = partKeys.test(key) || templateFlags.some(flag => flag.key === key)
    if (isKnown && typeof value !== 'object') values.set(key, `${value as string | number | boolean}`)
    else if (value !== null && !(key === 'exec.command' && value === ''))
      diagnostics.push({ ...settingProblem(key, isKnown), at, key })
  }
  const combine = (key: string, first: string, second: string): void => {
    if (values.has(`${key}.${first}`) && values.get(`${key}.enabled`) !== 'false')
      values.set(key, `${values.get(`${key}.${first}`) ?? ''}:${values.get(`${key}.${second}`) ?? ''}`)
  }
  combine('wait', 'min', 'max')
  combine('consul.auth', 'username', 'password')
  const argv = templateFlags.flatMap(({ name, key = '' }) =>
    (values.get(key) ?? '') === '' ? [] : `-${name}=${values.get(key) ?? ''}`,
  )
  return parseFlags(templateFlags, argv)
}

function settingProblem(key: string, isKnown: boolean): Diagnostic {
  if (isKnown) return { severity: 'error', code: 'bad-value', message: `"${key}" takes a single value` }
  if (ineffectiveKeys.test(key))
    return { severity: 'warning', code: 'no-effect', message: `"${key}" has no effect in muster` }
  if (key.startsWith('exec.'))
    return {
      severity: 'error',
      code: 'unknown-key',
      message: 'muster does not supervise a child process',
      hint: 'use consul-template, which works with muster',
    }
  const near = nearest(
    key,
    templateFlags.flatMap(flag => flag.key ?? []),
  )
  return {
    severity: 'error',
    code: 'unknown-key',
    message: `"${key}" is not a key of muster template`,
    ...(near !== undefined && { hint: `did you mean "${near}"?` }),
  }
}

function templateOf(text: string, writesNothing: boolean): DeclaredTemplate {
  const [source = '', destination = writesNothing ? `${source}.out` : '', ...command] = text.split(':')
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

const isSignal = (name: string): name is NodeJS.Signals => Object.hasOwn(os.constants.signals, name)

/** @throws MusterError USAGE */
export function signalsOf(flags: ParsedFlags): { readonly reload: NodeJS.Signals; readonly kill: NodeJS.Signals } {
  const signal = (name: string, usual: string, taken: readonly string[]): NodeJS.Signals => {
    const text = (flagValue(flags, name) ?? '').toUpperCase() || usual
    if (isSignal(text) && !['SIGKILL', 'SIGSTOP', ...taken].includes(text)) return text
    throw new MusterError('USAGE', `-${name}: "${text}" is not a signal that is free for this purpose`, {
      hint: 'write e.g. SIGUSR2',
    })
  }
  const kill = signal('kill-signal', 'SIGINT', [])
  return { kill, reload: signal('reload-signal', 'SIGHUP', [kill, 'SIGINT', 'SIGTERM']) }
}

const longestTimerMs = 2 ** 31 - 1

/** @throws MusterError USAGE */
export function retryPolicy(flags: ParsedFlags): RetryPolicy {
  const duration = (name: string, usual: number, forZero = 0): number => {
    const text = flagValue(flags, name)
    const parsed = text === undefined ? usual : (parseDuration(text) ?? -1)
    const value = parsed === 0 ? forZero : parsed
    if (value <= 0) throw new MusterError('USAGE', `-${name}: "${text ?? ''}" is not a duration above 0`)
    return value
  }
  const attempts = Number(flagValue(flags, 'consul-retry-attempts') ?? defaultRetry.attempts)
  return {
    min: duration('consul-retry-backoff', defaultRetry.min),
    max: duration('consul-retry-max-backoff', defaultRetry.max, longestTimerMs),
    attempts: flagValue(flags, 'consul-retry') === 'false' ? 0 : attempts > 0 ? attempts : Infinity,
  }
}

/** Resolves the connection as other commands do, from consul-template's flags. */
export function connectionSettings(flags: ParsedFlags, io: Io): Promise<ClientSettings> {
  const value = (name: string): string | undefined => flagValue(flags, `consul-${name}`)
  const files = {
    'ca-file': value('ssl-ca-cert'),
    'ca-path': value('ssl-ca-path'),
    'client-cert': value('ssl-cert'),
    'client-key': value('ssl-key') ?? value('ssl-cert'),
  }
  const renamed = {
    ...files,
    'http-addr': value('addr'),
    'token': value('token'),
    'token-file': value('token-file'),
    'tls-server-name': value('ssl-server-name'),
  }
  const usesTls = value('ssl') ?? (Object.values(files).some(file => file !== undefined) ? 'true' : undefined)
  const variables = {
    MUSTER_HTTP_SSL: usesTls,
    MUSTER_HTTP_SSL_VERIFY: value('ssl-verify'),
    MUSTER_HTTP_AUTH: value('auth'),
  }
  const given = (record: Readonly<Record<string, string | undefined>>) =>
    Object.entries(record).flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const]))
  const env = { CONSUL_HTTP_TOKEN: io.env.CONSUL_TOKEN, ...io.env, ...Object.fromEntries(given(variables)) }
  const values = new Map(given(renamed).map(([name, text]) => [name, [text]]))
  return clientSettings({ values, positional: [] }, { ...io, env })
}
