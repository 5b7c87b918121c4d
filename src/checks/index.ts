export * from './types.js'
export { kinds } from './runners.js'
export { createCheckRunner } from './runner.js'
export { runOnce } from './run-once.js'
