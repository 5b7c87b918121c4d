import type { ParsedFlags } from '../lib/process/flags.js'
import type { EnvVariables } from './read/expand.js'
import type { ConfigFormat } from './read/syntax/index.js'
import type { InterfaceAddress } from './resolve/interface-address.js'
import type { AgentHistory } from './resolve/mode.js'

export interface LastGood {
  readonly path: string
  readonly text: string
}

/**
 * Persists each file's last valid version across restarts. `set` is called for each newly applied file, thousands of
 * times on first start, so implementations should batch writes. Passing undefined deletes the entry.
 */
export interface LastGoodStore {
  all(): readonly LastGood[]
  set(path: string, text: string | undefined): void
}

export interface ConfigInput {
  /** Files and directories, in merge order. */
  readonly paths: readonly string[]
  /**
   * Those of `paths` that a deployment fills. They may be empty, and may hold other files. They may also be missing,
   * unless `-config-dir` names them.
   */
  readonly deployed?: readonly string[]
  readonly format?: ConfigFormat
  /** These are only some of the agent's files, so anything the others could supply is a warning instead of an error. */
  readonly partial?: boolean
  /** The variables for references such as `${NAME}`. If omitted, nothing is expanded. */
  readonly expandFrom?: EnvVariables
  readonly flags: ParsedFlags
  readonly hostname: string
  /**
   * Returns this machine's addresses, e.g. `machineInterfaces`. If omitted, as for `validate`, interfaces are never
   * queried.
   */
  readonly interfaces?: () => readonly InterfaceAddress[]
  /**
   * Reads the agent's previous role from a data directory. Called once per directory, since the role does not change
   * while an agent runs. Omitted if no role is known, as for `validate`.
   */
  readonly history?: (dataDir: string) => AgentHistory
}

/** What an agent adds to its command line. */
export interface SourceInput extends ConfigInput {
  readonly lastGood: LastGoodStore
  /** IDs of services that exist without a file, which checks in files may refer to. */
  readonly knownServices?: () => Iterable<string>
}
