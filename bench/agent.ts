import { withBaselines } from './support/baselines.js'
import { compare, withSides, wrk } from './support/compare.js'

/** Measures durable registrations on a single server. The baseline only persists each body. */
export const run = (): Promise<void> =>
  withSides('single', sides =>
    withBaselines(async baselines => {
      const bare = `http://127.0.0.1:${await baselines.start('bare-kv', baselines.directory)}`
      const load = (url: string) => wrk({ url, lua: registrations })
      compare('single server: PUT /v1/agent/service/register', sides, ({ server }) => load(server.url), [load(bare)])
    }),
  )

/** Cycles through 1,000 services. The meta value never repeats, because an unchanged registration is not written. */
const registrations = `
wrk.method = "PUT"
local count = 0
request = function()
  count = count + 1
  local body = string.format('{"Name":"web-%d","Port":80,"Meta":{"build":"%s-%d"}}', count % 1000, run, count)
  return wrk.format(nil, "/v1/agent/service/register", nil, body)
end
`
