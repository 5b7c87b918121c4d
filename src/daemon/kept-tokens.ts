import path from 'node:path'
import { replaceFileSync } from '../common/durable-files.js'
import { MusterError, errorMessage } from '../common/errors.js'
import { isObject } from '../common/plain-data.js'
import { readSmallFile } from '../common/small-files.js'
import type { AgentToken, Settings } from '../config/index.js'

/** The file of Consul's agents, in the data directory. */
const fileName = 'acl-tokens.json'

/** What the file calls each token; the first name is written, and all are read. */
const names: Readonly<Record<AgentToken, readonly [string, ...string[]]>> = {
  replication: ['replication'],
  agentRecovery: ['agent_master', 'agent_recovery'],
  default: ['default'],
  agent: ['agent'],
  configFileServiceRegistration: ['config_file_service_registration'],
  dns: ['dns'],
}

/** The tokens that an agent was given over its API and has again after a restart. */
export class KeptTokens {
  /** Undefined where none are kept. */
  readonly #file: string | undefined
  readonly #keepsAll: boolean
  #tokens: ReadonlyMap<AgentToken, string> = new Map()

  /** @throws MusterError AGENT_TOKENS_FILE where the file cannot be read */
  constructor({ dataDir, acl }: Pick<Settings, 'dataDir' | 'acl'>) {
    this.#keepsAll = acl.tokensKept === 'all'
    if (dataDir === '' || !acl.enabled || acl.tokensKept === 'none') return
    this.#file = path.join(dataDir, fileName)
    this.#tokens = readTokens(this.#file)
  }

  /** Those that are kept now; none is ''. */
  get all(): ReadonlyMap<AgentToken, string> {
    return this.#tokens
  }

  /**
   * Keeps a token that was set, where all are kept, where it was asked for, and where it takes the place of a kept one;
   * '' is no longer kept. It is on the disk when this returns.
   * @returns whether the agent has it again after a restart
   * @throws MusterError AGENT_NOT_SAVED
   */
  set(kind: AgentToken, secret: string, asked: boolean): boolean {
    if (this.#file === undefined) return false
    const standing = this.#tokens.get(kind)
    if (!this.#keepsAll && !asked && standing === undefined) return false
    if (secret === (standing ?? '')) return true
    const next = new Map(this.#tokens)
    if (secret === '') next.delete(kind)
    else next.set(kind, secret)
    try {
      const content = Object.fromEntries([...next].map(([one, value]) => [names[one][0], value]))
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

function readTokens(file: string): ReadonlyMap<AgentToken, string> {
  const tokens = new Map<AgentToken, string>()
  try {
    const written: unknown = JSON.parse(readSmallFile(file) ?? '{}')
    if (!isObject(written)) throw new Error('expected a JSON object')
    for (const kind of Object.keys(names) as AgentToken[]) {
      const secret = names[kind].map(name => written[name] ?? '').find(one => one !== '')
      if (secret === undefined) continue
      if (typeof secret !== 'string') throw new Error(`"${names[kind][0]}" is not a string`)
      tokens.set(kind, secret)
    }
  } catch (error) {
    // The parser's own message quotes the text, which has secrets.
    const reason = error instanceof SyntaxError ? 'invalid JSON' : errorMessage(error)
    throw new MusterError('AGENT_TOKENS_FILE', `the agent's tokens cannot be read from ${file}: ${reason}`, {
      hint: 'fix the file, or move it away to start with the configured tokens',
    })
  }
  return tokens
}
