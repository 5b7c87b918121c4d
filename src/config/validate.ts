import fs from 'node:fs'
import { runAtOnce } from '../lib/async/in-slices.js'
import { SecretValues } from '../lib/text/secret-values.js'
import { aliasCycleWarnings } from './combine/alias-cycles.js'
import { capped } from './read/diagnostic-limit.js'
import { combine } from './combine/combine.js'
import { readContent, type ConfigContent } from './read/content.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import { contributionOf } from './combine/contribution.js'
import { defaultOutputSize, entriesOf } from './complete/entries.js'
import { keyFileFindings, keySourcePaths } from './key-file-findings.js'
import { merge } from './combine/merge.js'
import { openReferences, referenceDiagnostics } from './combine/service-references.js'
import { resolve } from './resolve/index.js'
import type { Settings } from './settings.js'
import type { ConfigLoad } from './config-load.js'
import { decide } from './decide/decide.js'
import { noMemory } from './decide/memory.js'
import { enablesScripts } from './decide/settings/guards.js'
import { cached, uncached, type Computations } from './decide/computations.js'
import { unscannedDisk, type Disk } from './disk/disk.js'
import type { DiskFile } from './disk/read-file.js'
import { flagSettings } from './read/flag-settings.js'
import { scan } from './disk/scan.js'
import type { ConfigInput } from './source-input.js'
import type { ConfigFormat } from './read/syntax/index.js'
import { tlsFileFindings } from './tls-file-findings.js'
import type { DeclaredTemplate, Diagnostic } from './types.js'

/** The result of `muster validate`. The config is valid if no diagnostic is an error. */
export interface Validation {
  readonly diagnostics: readonly Diagnostic[]
  /** The files that were read, in order. */
  readonly files: readonly string[]
  /** Number of declared services and checks. `checks` includes service checks. */
  readonly services: number
  readonly checks: number
  /** Their text is not validated here. */
  readonly templates: readonly DeclaredTemplate[]
  /** The files and directories that `kv` names. */
  readonly keySources?: readonly string[]
  readonly settings?: Settings | undefined
}

/** `validate` runs no checks, so it uses the default output limit. */
const limits = { checkOutputMaxSize: defaultOutputSize }

export interface ConfigLoadOptions extends Pick<ConfigInput, 'format' | 'expandFrom' | 'interfaces'> {
  /** Accept script checks regardless of the settings. */
  readonly allowScripts?: boolean
  /** The agent's role, unless the files set `server`. */
  readonly isServer?: boolean
  readonly cache?: LoadCache
}

/** Lets the configurations of many agents share the parsing of their common files. */
export class LoadCache {
  readonly files = new Map<string, DiskFile>()
  /** Parsing records them, so they are shared too. */
  readonly secrets = new SecretValues()
  readonly compute: Computations = { ...uncached, contributions: cached().contributions }
}

interface FirstLoad extends ConfigLoad {
  /** The content of each file, valid or not. */
  readonly contents: readonly ConfigContent[]
}

/** Loads files as an agent would at its first start. */
export const loadWithoutMemory = (input: ConfigInput): FirstLoad => firstLoad(firstScan(input))

function firstScan(input: ConfigInput, cache?: LoadCache): Disk {
  const previous = { ...unscannedDisk(input, cache?.secrets), byPath: cache?.files ?? new Map<string, DiskFile>() }
  const disk = runAtOnce(scan(previous, 'all', { lastRead: () => undefined, hasLastGood: () => false }))
  for (const file of disk.files) cache?.files.set(file.path, file)
  return disk
}

function firstLoad(disk: Disk, compute?: Computations): FirstLoad {
  const none = new Set<string>()
  const { load } = runAtOnce(decide(noMemory, disk, { cause: 'start', now: 0, knownServices: () => none }, compute))
  return { ...load, contents: disk.files.map(({ content }) => content) }
}

/**
 * Loads files and directories as an agent would at its start, without the network or a data directory. Files without a
 * directory may be only a part of what an agent reads, so anything that others could supply is only a warning.
 */
export function loadOnce(
  paths: readonly string[],
  { allowScripts = false, isServer, cache, ...options }: ConfigLoadOptions = {},
): FirstLoad {
  const values = new Map(allowScripts ? [['enable-local-script-checks', ['true']]] : [])
  const input = {
    paths,
    partial: paths.every(path => fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true),
    ...options,
    flags: { values, positional: [] },
    hostname: 'localhost',
  }
  const disk = firstScan(input, cache)
  if (isServer === undefined || disk.files.some(({ content }) => content.settings?.server !== undefined))
    return firstLoad(disk, cache?.compute)
  const flags = { values: new Map(values).set('server', [String(isServer)]), positional: [] }
  return firstLoad({ ...disk, process: { ...disk.process, flags, flagSettings: flagSettings(flags) } }, cache?.compute)
}

/** Reports all problems of {@link loadOnce} in one pass, and also checks the TLS files and the files of keys. */
export const validatePaths = (paths: readonly string[], options: ConfigLoadOptions = {}): Validation =>
  validateLoad(loadOnce(paths, options))

export function validateLoad({
  files,
  diagnostics,
  settings,
  settingOrigin,
  secrets,
  declared,
}: ConfigLoad): Validation {
  return {
    diagnostics: [
      ...diagnostics,
      ...(settings === undefined
        ? []
        : maskDiagnostics(
            [...tlsFileFindings(settings, settingOrigin, diagnostics), ...keyFileFindings(declared, settings)],
            [],
            secrets,
          )),
    ],
    files: files.map(file => file.path),
    services: sum(files.map(file => file.services)),
    checks: sum(files.map(file => file.checks)),
    templates: [...declared.templates.values()],
    keySources: keySourcePaths(declared.objects),
    settings,
  }
}

/** Validates a string as a single config file. Messages use `name` as the file name. */
export function validateText(
  name: string,
  text: string,
  format: ConfigFormat,
  { expandFrom }: Pick<ConfigLoadOptions, 'expandFrom'> = {},
): Validation {
  const secrets = new SecretValues()
  const content = readContent(name, text, format, expandFrom && { env: expandFrom, secrets })
  const entries = entriesOf(content, limits)
  const merged = merge([{ value: content.settings ?? {}, locate: (path, pointsAt) => content.locate(path, pointsAt) }])
  const { settings, diagnostics } = resolve(merged, {
    hostname: 'localhost',
    dev: false,
    partial: true,
    interfaces: undefined,
    kindOf: () => 'nothing',
  })
  const contribution = contributionOf(name, content, entries)
  const { problems, declared } = combine([contribution], {
    scriptsAllowed: settings?.enableLocalScriptChecks ?? enablesScripts(merged.value),
    settings,
    partial: true,
    owner: () => undefined,
  })
  const all = [
    ...content.diagnostics,
    ...entries.diagnostics,
    ...diagnostics,
    ...(settings === undefined ? [] : tlsFileFindings(settings, key => merged.origin(key), content.diagnostics)),
    ...problems.map(problem => problem.diagnostic),
    ...referenceDiagnostics(openReferences(contribution, declared.services), declared.services, new Set(), true),
    ...aliasCycleWarnings(declared),
  ]
  const inServices = entries.services.map(({ declared }) => declared.definition.checks.length)
  return {
    diagnostics: maskDiagnostics(capped(name, all), [text], secrets),
    files: [name],
    services: entries.services.length,
    checks: entries.checks.length + sum(inServices),
    templates: [...declared.templates.values()],
    settings,
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)
