import type { ApiQuery } from '../../api-client/types.js'
import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from '../api/client.js'
import { getList } from '../../api-client/hidden-results.js'

/** Returns undefined if the agent rejects the request. */
export const optional = <Body>(client: ApiClient, path: string, query: ApiQuery = {}): Promise<Body | undefined> =>
  getList<Body>(client, path, query).then(
    ({ body }) => body,
    (error: unknown) => {
      if (error instanceof MusterError && error.code === 'CLI_ANSWER') return undefined
      throw error
    },
  )
