// It prepares the parser of answers, which the two share.
import './http-pool.js'

/**
 * What muster uses of undici, for those who load it when they first need it: a module of its own keeps these names
 * when the program is bundled, which the package itself, of the older format, does not.
 */
export { Agent, request } from 'undici'
