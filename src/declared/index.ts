export { Declarations } from './declarations.js'
export { RoundLoop } from './round-loop.js'
