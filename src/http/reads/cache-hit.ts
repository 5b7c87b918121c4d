import type { HeaderList } from '../header-list.js'

/**
 * Returns the `?cached` headers for a response that is `age` seconds old. A server's own state acts as its cache and is
 * always current.
 */
export const cacheHit = (age = 0): HeaderList => ['X-Cache', 'HIT', 'Age', String(age)]
