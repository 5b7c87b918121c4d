import { besideBareKv, withBareKv } from './support/beside-bare-kv.js'
import { withLoneAgent } from './support/lone-agent.js'
import { row } from './support/row.js'
import { hasWrk, perSecond, rate } from './support/wrk.js'

/**
 * Measures registrations per second on one durable agent with 64 connections. Cycles through 1,000 services and changes
 * the port each time, because an unchanged registration is not written. The baseline only persists each body. Requires
 * `wrk`.
 */
export async function run(): Promise<void> {
  if (!hasWrk()) {
    row('agent', 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  for (const { what, check, goal } of cases) {
    await withLoneAgent({}, agent =>
      withBareKv(async bare => {
        const { ours, beside } = besideBareKv(agent.url, bare, registrations(check))
        row('agent', what, ours, beside + goal)
      }),
    )
  }
  await withLoneAgent({}, async agent => {
    row('agent', 'GET /v1/agent/self, 64 connections', rate(perSecond({ url: `${agent.url}/v1/agent/self` })), '')
  })
}

const cases = [
  { what: 'PUT register, 64 connections', check: '', goal: '; goal >= 15,000/s' },
  { what: 'the same, with a ttl check', check: ',"Check":{"TTL":"1h"}', goal: '' },
] as const

const registrations = (check: string): string => `
wrk.method = "PUT"
math.randomseed(os.time())
local count = math.random(20000)
request = function()
  count = count + 1
  local body = string.format('{"Name":"web-%d","Tags":["bench"],"Port":%d${check}}', count % 1000, count % 60000 + 1)
  return wrk.format(nil, "/v1/agent/service/register", nil, body)
end
`
