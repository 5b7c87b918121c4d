import { until } from '../../support/until.js'
import type { Reply } from './send-request.js'
import type { Served } from './serve.js'

/** Returns the `X-Consul-Index` of a response. */
export const indexOf = (reply: Reply): number => Number(reply.headers['x-consul-index'])

/** Sends a blocking query, and resolves once the server has blocked it. */
export async function block(
  served: Served,
  path: string,
): Promise<{ readonly reply: Promise<Reply>; readonly done: () => boolean }> {
  const before = served.metrics.values.get('http.blocked_queries') ?? 0
  let done = false
  const reply = served.get(path).then(response => {
    done = true
    return response
  })
  await until(`${path} blocks`, () => (served.metrics.values.get('http.blocked_queries') ?? 0) > before)
  return { reply, done: () => done }
}
