import fs from 'node:fs'
import {
  deployedAmong,
  loadWithoutMemory,
  keySourcePaths,
  machineInterfaces,
  type ConfigLoad,
  type Diagnostic,
  type Settings,
  type SourceInput,
} from '../../config/index.js'
import type { ApiClient } from '../api/client.js'
import { unreadableByAgent } from '../config/agent-user.js'
import { isPermissionDenied, rootAdvice } from '../config/permission.js'
import { agentVerdict, withAgentPaths, type AgentDirectories } from './running-agent.js'
import type { DoctorResult } from './types.js'
import { platform } from '../../lib/platform/index.js'
import { count } from '../../lib/text/count.js'
import { shellWord } from '../../lib/text/shell-word.js'

export interface ConfigurationInput extends Pick<SourceInput, 'paths' | 'expandFrom'> {
  /** The value of `-user`. */
  readonly user: string | undefined
  /** Set if a running agent uses these paths. */
  readonly agent: { readonly client: ApiClient; readonly directories: AgentDirectories } | undefined
}

/** Loads the files as an agent would at startup. Returns the settings and a summary of the diagnostics. */
export async function examineConfiguration({ user, agent, ...source }: ConfigurationInput): Promise<{
  readonly settings: Settings | undefined
  readonly findings: readonly DoctorResult[]
}> {
  const deployed = agent === undefined ? [] : deployedAmong(source.paths)
  const { settings: loaded, files, declared, diagnostics } = load({ ...source, deployed })
  const denied = diagnostics.find(isDenied)
  const own = diagnostics.filter(one => !isDenied(one)).map(({ severity }) => severity)
  // A diagnostic may be due only to this command's lack of the agent's flags, environment or working directory.
  const verdict = agent !== undefined && own.length > 0 ? await agentVerdict(agent.client) : undefined
  const severities = verdict?.severities ?? own
  // A running agent is examined even if its files yield no settings here, or settings with unexpanded references.
  const usable = verdict?.expandsEnv === true && source.expandFrom === undefined ? undefined : loaded
  const base = agent === undefined ? loaded : (usable ?? load({ paths: [] }).settings)
  const settings = base && agent ? withAgentPaths(base, agent.directories) : base
  const read = { settings, files: files.map(({ path }) => path), templates: [...declared.templates.values()] }
  const keySources = keySourcePaths(declared.objects)
  const where =
    source.paths.length > 0
      ? `${count(files.length, 'file')} in ${source.paths.join(' ')}`
      : agent === undefined
        ? 'no config directory was given, so the default settings are assumed'
        : 'the agent runs without configuration files'
  const paths = source.paths.filter(one => !deployed.includes(one) || fs.existsSync(one))
  return {
    settings,
    findings: [
      ...(denied === undefined ? [] : [notChecked(denied)]),
      ...(denied === undefined || severities.length > 0 ? [summary({ ...source, paths }, where, severities)] : []),
      ...unreadableByAgent({ ...read, paths: source.paths, keySources }, user).map(resultOf),
    ],
  }
}

const load = (source: Pick<SourceInput, 'paths' | 'deployed' | 'expandFrom'>): ConfigLoad =>
  loadWithoutMemory({
    ...source,
    flags: { values: new Map(), positional: [] },
    hostname: platform.hostName(),
    interfaces: machineInterfaces,
  })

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
  where: string,
  severities: readonly string[],
): DoctorResult {
  if (severities.length === 0) return { topic, state: 'good', message: where }
  const errors = severities.filter(severity => severity === 'error').length
  return {
    topic,
    state: errors > 0 ? 'bad' : 'warning',
    message: `${count(errors, 'error')} and ${count(severities.length - errors, 'warning')} in ${where}`,
    remedy: `"muster validate ${expandFrom ? '-config-expand-env ' : ''}${paths.map(shellWord).join(' ')}" shows each with its position`,
  }
}
