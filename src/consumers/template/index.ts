export type { BaselineStore } from './baseline.js'
export { templateDiagnostics } from './compile.js'
export { defaultRetry, type ApiResponse, type RetryPolicy, type TemplateApi } from './inputs.js'
export { Templates } from './templates.js'
