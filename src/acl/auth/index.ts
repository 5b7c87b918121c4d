export { providerFetch } from './fetch.js'
export { Logins } from './logins.js'
export { assertSelector } from './selectors.js'
