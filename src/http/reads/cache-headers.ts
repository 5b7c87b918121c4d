import type { HeaderList } from '../header-list.js'

/**
 * Returns `X-Cache` for a `?cached` read, and `Age` for a hit and for any data that is not current.
 * @param age milliseconds since the data was last known to be current
 */
export const cacheHeaders = (status: 'HIT' | 'MISS' | undefined, age: number): HeaderList => [
  ...(status === undefined ? [] : ['X-Cache', status]),
  ...(status === 'HIT' || age > 0 ? ['Age', String(Math.floor(age / 1000))] : []),
]
