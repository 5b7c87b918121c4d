import { ConfigSource, keySourcePaths, machineInterfaces, type Settings, type SourceInput } from '../../config/index.js'
import { unreadableByAgent } from '../config/agent-user.js'
import type { DoctorResult } from './types.js'
import { platform } from '../../lib/platform/index.js'
import { count } from '../../lib/text/count.js'

/** Loads the files as an agent would at startup. Returns the settings and a summary of the diagnostics. */
export function examineConfiguration(
  paths: readonly string[],
  options: Pick<SourceInput, 'expandFrom'>,
  user: string | undefined,
): {
  readonly settings: Settings | undefined
  readonly findings: readonly DoctorResult[]
} {
  const { settings, files, declared, diagnostics } = new ConfigSource({
    paths,
    ...options,
    flags: { values: new Map(), positional: [] },
    hostname: platform.hostName(),
    interfaces: machineInterfaces,
    lastGood: { all: () => [], set: () => undefined },
  }).load()
  const errors = diagnostics.filter(({ severity }) => severity === 'error').length
  const warnings = diagnostics.length - errors
  const where =
    paths.length === 0
      ? 'no config directory was given, so the default settings are assumed'
      : `${count(files.length, 'file')} in ${paths.join(' ')}`
  const finding: DoctorResult = {
    topic: 'configuration',
    state: errors > 0 ? 'bad' : warnings > 0 ? 'warning' : 'good',
    message:
      diagnostics.length === 0 ? where : `${count(errors, 'error')} and ${count(warnings, 'warning')} in ${where}`,
    ...(diagnostics.length > 0 && {
      remedy: `"muster validate ${options.expandFrom ? '-config-expand-env ' : ''}${paths.join(' ')}" shows each with its position`,
    }),
  }
  const read = { paths, settings, files: files.map(({ path }) => path), templates: [...declared.templates.values()] }
  const unreadable = unreadableByAgent({ ...read, keySources: keySourcePaths(declared.objects) }, user).map(
    ({ severity, message, hint = '' }): DoctorResult => ({
      topic: 'configuration',
      state: severity === 'error' ? 'bad' : 'warning',
      message,
      remedy: hint,
    }),
  )
  return { settings, findings: [finding, ...unreadable] }
}
