export { Declarations } from './declarations.js'
