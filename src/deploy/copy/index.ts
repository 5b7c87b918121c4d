export { assertUsable, isPlainName, type Access } from './access.js'
export type { Failure } from './failure.js'
export { Machines } from './machines.js'
