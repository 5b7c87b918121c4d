// The responses of `/v1/agent/config`, `/v1/agent/plan` and `/v1/agent/reload`.

/** A difference between the config files and the running state. */
export interface ConfigChangeJson {
  readonly Op: 'add' | 'change' | 'remove'
  /** For example `service`, `check`, `policy` or `auth-method`. */
  readonly Kind: string
  readonly ID: string
  /** `conf/web3.json:4` */
  readonly Origin: string
  /** For example `priority: 1 -> 2`. */
  readonly Details?: readonly string[]
}

/** A setting that waits for a restart. */
export interface RestartJson {
  readonly Key: string
  readonly Running: unknown
  readonly Written: unknown
  readonly Origin: string
  /** Present only for the last reload. */
  readonly Since?: string
}

export interface DiagnosticJson {
  readonly Severity: 'error' | 'warning'
  readonly Code: string
  readonly File?: string | undefined
  readonly Line?: number | undefined
  readonly Column?: number | undefined
  readonly Message: string
  readonly Hint?: string | undefined
  readonly Other?: string | undefined
  /** The whole diagnostic in one line. */
  readonly Text: string
  /** Present only for the last reload. */
  readonly Since?: string
}

export interface TemplatePreviewJson {
  readonly Destination: string
  readonly Origin: string
  readonly Diff: string
  readonly Error: string
  readonly Warning: string
}

/** The response of `GET /v1/agent/plan` and `PUT /v1/agent/reload?format=json`. */
export interface PlanJson {
  readonly Outcome: 'applied' | 'partly' | 'refused' | 'planned'
  readonly Changes: readonly ConfigChangeJson[]
  readonly Settings: readonly string[]
  readonly NeedsRestart: readonly RestartJson[]
  readonly Diagnostics: readonly DiagnosticJson[]
  readonly ExpandsEnv?: boolean
  /** ACLs have removed changes from the report. */
  readonly HasHiddenChanges?: boolean
  /** Only set for plans. */
  readonly Templates?: readonly TemplatePreviewJson[]
  /** Duration in milliseconds. Only set for reloads. */
  readonly Took?: number
  /** The automatic reloads of the last minute, oldest first. Only set for reloads. */
  readonly AlreadyApplied?: readonly (Pick<PlanJson, 'Changes' | 'Settings'> & { readonly At: string })[]
}

export interface ConfigFileJson {
  readonly Path: string
  readonly State: 'applied' | 'last-good' | 'refused'
  readonly Services: number
  readonly Checks: number
  readonly Hash: string
  readonly Diagnostics: readonly DiagnosticJson[]
}

export interface ReloadSummaryJson {
  readonly Number: number
  readonly Cause: 'start' | 'file' | 'signal' | 'api'
  readonly At: string
  readonly Took: number
  readonly Outcome: 'applied' | 'partly' | 'refused'
  readonly Settings: readonly string[]
  readonly Added: number
  readonly Changed: number
  readonly Removed: number
  readonly Errors: number
  readonly Warnings: number
}

/** `/v1/agent/config` */
export interface AgentConfigJson {
  readonly Paths: readonly string[]
  readonly Files: readonly ConfigFileJson[]
  readonly LastReload: PlanJson
  readonly Reloads: readonly ReloadSummaryJson[]
  readonly Settings: Readonly<Record<string, unknown>>
}

/** An entry of `/v1/agent/config/settings`. */
export interface SettingJson {
  readonly Key: string
  readonly Value: unknown
  readonly Origin: string
}
