import { once } from 'node:events'
import t from 'tap'
import type { ApiQuery } from '../../../src/api-client/types.js'
import type { ApiClient } from '../../../src/cli/api/client.js'
import { watchRequest } from '../../../src/cli/api/watch-request.js'

const { signal } = new AbortController()

t.test('the CLI limits the wait of a blocking query to 45 seconds', async t => {
  const queries: unknown[] = []
  const request = (_method: string, _path: string, query?: ApiQuery) => {
    queries.push(query)
    return Promise.resolve({ status: 200, headers: {}, body: '' })
  }
  for (const search of ['tag=a&tag=b', 'index=1&wait=5m', 'hash=a&wait=4s'])
    await watchRequest({ request }, `/v1/a?${search}`, signal)
  t.strictSame(queries, [{ tag: ['a', 'b'] }, { index: ['1'], wait: ['45s'] }, { hash: ['a'], wait: ['4s'] }])
})

t.test('the CLI fails a blocking query that gets no response shortly after its wait time', async t => {
  const request: ApiClient['request'] = async (_method, _path, _query, _body, limited = signal) => {
    await once(limited, 'abort')
    throw new Error('aborted')
  }
  const limits = { wait: 10, slack: 10, immediate: 100_000 }
  await t.rejects(watchRequest({ request }, '/v1/a?index=1&wait=5m', signal, limits), /did not respond within 1s/)
})
