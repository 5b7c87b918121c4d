// Import this module dynamically instead of undici: a bundled CommonJS package would lose its named exports.
export { Agent, request } from 'undici'
export { connector } from './connector.js'
