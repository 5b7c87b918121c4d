import path from 'node:path'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { MusterError, errorMessage, unlessThrows } from '../../lib/errors.js'
import { isObject } from '../../lib/data/plain-data.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { AgentToken, Settings } from '../../config/index.js'

/** The file in the data directory, named as in Consul. */
const fileName = 'acl-tokens.json'

/** Each token's keys in the file. The first is used for writing; all are accepted when reading. */
const fileKeys: Readonly<Record<AgentToken, readonly [string, ...string[]]>> = {
  replication: ['replication'],
  agentRecovery: ['agent_master', 'agent_recovery'],
  default: ['default'],
  agent: ['agent'],
  configFileServiceRegistration: ['config_file_service_registration'],
  dns: ['dns'],
}

/** Agent tokens that were set through the API and persist across restarts. */
export class PersistedTokens {
  /** Undefined if token persistence is off. */
  readonly #file: string | undefined
  readonly #persistsAll: boolean
  #tokens: ReadonlyMap<AgentToken, string> = new Map()

  /** @throws MusterError AGENT_TOKENS_FILE if the file cannot be read */
  constructor({ dataDir, acl }: Pick<Settings, 'dataDir' | 'acl'>) {
    this.#persistsAll = acl.tokenPersistence === 'all'
    if (dataDir === '' || !acl.enabled || acl.tokenPersistence === 'none') return
    this.#file = path.join(dataDir, fileName)
    this.#tokens = readTokens(this.#file)
  }

  /** The persisted tokens. None of them is ''. */
  get all(): ReadonlyMap<AgentToken, string> {
    return this.#tokens
  }

  /**
   * Persists a token if all tokens are persisted, if `isRequested` is set, or if it replaces a persisted token; ''
   * removes it. The write is durable on return.
   * @returns whether the change survives a restart
   * @throws MusterError AGENT_NOT_SAVED
   */
  set(kind: AgentToken, secret: string, isRequested: boolean): boolean {
    if (this.#file === undefined) return false
    const current = this.#tokens.get(kind)
    if (!this.#persistsAll && !isRequested && current === undefined) return false
    if (secret === (current ?? '')) return true
    const next = new Map(this.#tokens)
    if (secret === '') next.delete(kind)
    else next.set(kind, secret)
    try {
      const content = Object.fromEntries([...next].map(([one, value]) => [fileKeys[one][0], value]))
      replaceFileSync(this.#file, `${JSON.stringify(content)}\n`)
    } catch (cause) {
      throw new MusterError(
        'AGENT_NOT_SAVED',
        `the token is set but could not be persisted, so a restart will revert it: ${errorMessage(cause)}`,
        { cause, hint: 'set it again once data_dir is writable and has free space' },
      )
    }
    this.#tokens = next
    return true
  }
}

/** Undefined also for an unreadable file, which matters only if the agent goes on to use it. */
export function persistedAgentToken(dataDir: string): string | undefined {
  return unlessThrows(() => readTokens(path.join(dataDir, fileName)).get('agent'))
}

export const hasPersistedAgentToken = (dataDir: string): boolean => persistedAgentToken(dataDir) !== undefined

function readTokens(file: string): ReadonlyMap<AgentToken, string> {
  const tokens = new Map<AgentToken, string>()
  try {
    const parsed: unknown = JSON.parse(readSmallFile(file) ?? '{}')
    if (!isObject(parsed)) throw new Error('expected a JSON object')
    for (const kind of Object.keys(fileKeys) as AgentToken[]) {
      const secret = fileKeys[kind].map(name => parsed[name] ?? '').find(one => one !== '')
      if (secret === undefined) continue
      if (typeof secret !== 'string') throw new Error(`"${fileKeys[kind][0]}" is not a string`)
      tokens.set(kind, secret)
    }
  } catch (error) {
    // The parser's error message quotes the input, which contains secrets.
    const reason = error instanceof SyntaxError ? 'invalid JSON' : errorMessage(error)
    throw new MusterError('AGENT_TOKENS_FILE', `the agent's tokens cannot be read from ${file}: ${reason}`, {
      hint: 'fix the file, or move it away to start with the configured tokens',
    })
  }
  return tokens
}
