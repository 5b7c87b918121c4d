import {
  ConfigSource,
  keySourcePaths,
  machineInterfaces,
  type ConfigLoad,
  type Diagnostic,
  type Settings,
  type SourceInput,
} from '../../config/index.js'
import { unreadableByAgent } from '../config/agent-user.js'
import { isPermissionDenied, rootAdvice } from '../config/permission.js'
import type { DoctorResult } from './types.js'
import { platform } from '../../lib/platform/index.js'
import { count } from '../../lib/text/count.js'

export interface ConfigurationInput extends Pick<SourceInput, 'paths' | 'expandFrom'> {
  /** The value of `-user`. */
  readonly user: string | undefined
}

/** Loads the files as an agent would at startup. Returns the settings and a summary of the diagnostics. */
export function examineConfiguration({ user, ...source }: ConfigurationInput): {
  readonly settings: Settings | undefined
  readonly findings: readonly DoctorResult[]
} {
  const { settings, files, declared, diagnostics } = load(source)
  const [denied] = diagnostics.filter(isDenied)
  const severities = diagnostics.filter(one => !isDenied(one)).map(({ severity }) => severity)
  const read = { settings, files: files.map(({ path }) => path), templates: [...declared.templates.values()] }
  const keySources = keySourcePaths(declared.objects)
  return {
    settings,
    findings: [
      ...(denied === undefined ? [] : [notChecked(denied)]),
      ...(denied === undefined || severities.length > 0 ? [summary(source, files.length, severities)] : []),
      ...unreadableByAgent({ ...read, paths: source.paths, keySources }, user).map(resultOf),
    ],
  }
}

const load = (source: Pick<SourceInput, 'paths' | 'expandFrom'>): ConfigLoad =>
  new ConfigSource({
    ...source,
    flags: { values: new Map(), positional: [] },
    hostname: platform.hostName(),
    interfaces: machineInterfaces,
    lastGood: { all: () => [], set: () => undefined },
  }).load()

const topic = 'configuration'

const isDenied = ({ message }: Diagnostic): boolean => isPermissionDenied(message)

const notChecked = ({ message }: Diagnostic): DoctorResult => ({
  topic,
  state: 'warning',
  message: `this user cannot check all files: ${message}`,
  remedy: rootAdvice,
})

const resultOf = ({ severity, message, hint = '' }: Diagnostic): DoctorResult => ({
  topic,
  state: severity === 'error' ? 'bad' : 'warning',
  message,
  remedy: hint,
})

function summary(
  { paths, expandFrom }: Pick<SourceInput, 'paths' | 'expandFrom'>,
  files: number,
  severities: readonly string[],
): DoctorResult {
  const where =
    paths.length === 0
      ? 'no config directory was given, so the default settings are assumed'
      : `${count(files, 'file')} in ${paths.join(' ')}`
  if (severities.length === 0) return { topic, state: 'good', message: where }
  const errors = severities.filter(severity => severity === 'error').length
  return {
    topic,
    state: errors > 0 ? 'bad' : 'warning',
    message: `${count(errors, 'error')} and ${count(severities.length - errors, 'warning')} in ${where}`,
    remedy: `"muster validate ${expandFrom ? '-config-expand-env ' : ''}${paths.join(' ')}" shows each with its position`,
  }
}
