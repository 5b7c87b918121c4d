import fs from 'node:fs'
import path from 'node:path'
import { deployedAmong, type Settings } from '../../config/index.js'
import { fieldsOf, objectsOf } from '../../lib/data/plain-data.js'
import { errorCode } from '../../lib/errors.js'
import type { ApiClient } from '../api/client.js'
import { isLocalAgent } from '../api/is-local-agent.js'

/** The directories of a running agent, as absolute paths. */
export interface AgentDirectories {
  readonly working: string
  readonly config: readonly string[]
  /** '' if the agent persists nothing. */
  readonly data: string
}

/**
 * Returns undefined if the agent does not report its directories to this caller, or if they are not on this machine,
 * as for an agent in a container.
 */
export async function agentDirectories(client: ApiClient): Promise<AgentDirectories | undefined> {
  if (!(await isLocalAgent(client))) return undefined
  const self = fieldsOf(await client.get<unknown>('/v1/agent/self').catch(() => undefined))
  const { WorkingDirectory: working, ConfigPaths: paths } = fieldsOf(self.Config)
  const { DataDir: dataDir } = fieldsOf(self.DebugConfig)
  if (typeof working !== 'string' || !path.isAbsolute(working) || !Array.isArray(paths) || typeof dataDir !== 'string')
    return undefined
  const config = paths.map(one => path.resolve(working, String(one)))
  const data = resolveIn(working, dataDir)
  // Only the first deployment creates a node's directory.
  const required = config.filter(one => !deployedAmong(config).includes(one))
  return [...required, data || working].some(isMissing) ? undefined : { working, config, data }
}

const resolveIn = (directory: string, file: string): string => (file === '' ? '' : path.resolve(directory, file))

/** A path that this user may not reach does not count as missing. */
function isMissing(file: string): boolean {
  try {
    fs.statSync(file)
    return false
  } catch (error) {
    return errorCode(error) !== 'EACCES'
  }
}

/** Returns the settings with the data directory and the certificate files that the agent uses. */
export function withAgentPaths(settings: Settings, { working, data }: AgentDirectories): Settings {
  const { tls, etcd, mirror } = settings
  const resolved = <Files extends object>(files: Files): Files => {
    const paths = Object.entries(files).filter(([key]) => ['caFile', 'caPath', 'certFile', 'keyFile'].includes(key))
    return { ...files, ...Object.fromEntries(paths.map(([key, file]) => [key, resolveIn(working, String(file))])) }
  }
  return {
    ...settings,
    dataDir: data,
    tls: { ...tls, https: resolved(tls.https), internalRpc: resolved(tls.internalRpc) },
    etcd: resolved(etcd),
    mirror: resolved(mirror),
  }
}

export interface AgentVerdict {
  /** The severity of each diagnostic. */
  readonly severities: readonly string[]
  readonly expandsEnv: boolean
}

/** Has the agent read its files again, with its own flags and environment. Undefined if the request fails. */
export async function agentVerdict(client: ApiClient): Promise<AgentVerdict | undefined> {
  const { Diagnostics, ExpandsEnv } = fieldsOf(await client.get<unknown>('/v1/agent/plan').catch(() => undefined))
  if (!Array.isArray(Diagnostics)) return undefined
  return { severities: objectsOf(Diagnostics).map(({ Severity }) => String(Severity)), expandsEnv: ExpandsEnv === true }
}
