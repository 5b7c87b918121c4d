import { optimizeHttpParserLater } from './optimize-http-parser-later.js'

/**
 * The part of undici that calls between agents need. Every agent of a cluster loads it when it starts, and the whole
 * package, with its fetch, WebSocket, caches and mocks, takes four times as long.
 */
export { default as Pool } from 'undici/lib/dispatcher/pool.js'

optimizeHttpParserLater()
