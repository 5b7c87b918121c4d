import { besideBareKv, withBareKv } from './support/beside-bare-kv.js'
import { withLoneAgent } from './support/lone-agent.js'
import { row } from './support/row.js'
import { hasWrk, puts } from './support/wrk.js'

/**
 * Measures durable KV puts and gets on one server with 64 connections, against a bare node:http server on LMDB.
 * Requires `wrk`.
 */
export async function run(): Promise<void> {
  if (!hasWrk()) {
    row('kv', 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  await withLoneAgent({}, async agent => {
    await withBareKv(bare => {
      for (const { what, target, lua, goal } of cases) {
        const { ours, beside } = besideBareKv(agent.url + target, bare + target, lua)
        row('kv', what, ours, `${beside}; goal >= ${goal}`)
      }
      return Promise.resolve()
    })
  })
}

interface Case {
  readonly what: string
  readonly target: string
  readonly lua?: string
  readonly goal: string
}

const cases: readonly Case[] = [
  { what: 'PUT, one durable server, 64 connections', target: '', lua: puts, goal: '25,000/s' },
  { what: 'GET, 64 connections', target: '/v1/kv/bench/7', goal: '40,000/s' },
  { what: 'GET ?stale, 64 connections', target: '/v1/kv/bench/7?stale', goal: '40,000/s' },
]
