import type { EnvRules, DeclaredTemplate } from '../../config/index.js'
import type { RetryPolicy, TemplateApi, TemplateApiResponse } from '../template/index.js'
import type { LogLevel, LogFileOptions } from '../../lib/telemetry/index.js'

/** `none` is consul-template's SIGNULL, or an empty name. */
export type Signal = NodeJS.Signals | 'none'

export interface LogSettings {
  readonly level: LogLevel
  readonly file: LogFileOptions | undefined
}

/** The child process of `-exec`. Times are in milliseconds. */
export interface ExecSettings {
  /** A program and its arguments, or one command line. */
  readonly command: readonly string[]
  readonly env: EnvRules
  /** Undefined restarts the child. */
  readonly reloadSignal: Signal | undefined
  readonly killSignal: Signal | undefined
  readonly killTimeout: number
  readonly splay: number
}

export interface RunSettings {
  readonly files: readonly string[]
  /** In the declared order. */
  readonly templates: ReadonlyMap<string, DeclaredTemplate>
  readonly once: boolean
  readonly dry: boolean
  readonly exec: ExecSettings | undefined
  /** The signals that reload and stop `muster template` itself. */
  readonly signals: { readonly reload: Signal; readonly kill: Signal }
  readonly retry: RetryPolicy
  readonly log: LogSettings
  /** '' for none. */
  readonly pidFile: string
}

export interface AgentConnection {
  readonly get: (...request: Parameters<TemplateApi>) => Promise<TemplateApiResponse & { readonly usesAcls: boolean }>
  /** The variables that point a command at the same agent. */
  readonly env: NodeJS.ProcessEnv
}
