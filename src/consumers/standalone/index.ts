export { ProcessFiles } from './process-files.js'
export { TemplateCommandRunner } from './runner.js'
export type { AgentConnection, ExecSettings, LogSettings, RunSettings, Signal } from './types.js'
