import { kvWrite } from '../../api-client/kv.js'
import type { ApiQuery } from '../../api-client/types.js'
import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from '../api/client.js'
import { responseDeadline, blockingWait } from './types.js'

/** Writes a key of a lock. Like every request of a holder, it has a time limit. */
export const putKey = (client: ApiClient, key: string, query: ApiQuery, value?: Buffer): Promise<boolean> =>
  kvWrite(client, 'PUT', key, query, value, responseDeadline())

export const deleteKey = (client: ApiClient, key: string, query: ApiQuery = {}): Promise<boolean> =>
  kvWrite(client, 'DELETE', key, query, undefined, responseDeadline())

/** The parameters of a consistent read. With an `index`, it blocks until there is a change. */
export const readAfter = (index: string): ApiQuery => ({
  consistent: '',
  ...(index !== '' && { index, wait: blockingWait }),
})

export const foreignKeyError = (message: string): MusterError =>
  new MusterError('LOCK_FOREIGN', message, { hint: 'choose another prefix, or delete that key' })
