import { spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'

/** Whether the load generator is installed. */
export const hasWrk = (): boolean => spawnSync('wrk', ['-v']).error === undefined

/**
 * Options for `wrk`. Defaults: 64 connections for 5 s, after a `warmUp` of 1 s. `lua` is a script that can set the
 * method, body and path; its variable `run` differs each time. `token` is sent with each request.
 */
export interface Load {
  readonly url: string
  readonly connections?: number
  readonly seconds?: number
  readonly warmUp?: number
  readonly lua?: string
  readonly token?: string
  /** CPU core to pin the load generator to. Default: not pinned. */
  readonly core?: number
}

/** Returns requests per second. @throws Error if any response is not 2xx */
export function perSecond({ url, connections = 64, seconds = 5, warmUp = 1, lua, token, core }: Load): number {
  const script = path.join(os.tmpdir(), `muster-bench-${process.pid}.lua`)
  const [program = '', ...pinned] = core === undefined ? ['wrk'] : ['taskset', '-c', String(core), 'wrk']
  const load = (duration: number): string => {
    if (lua !== undefined) fs.writeFileSync(script, `local run = "${randomUUID().slice(0, 8)}"\n${lua}`)
    return spawnSync(program, args(duration), { encoding: 'utf8' }).stdout
  }
  const args = (duration: number): string[] => [
    ...pinned,
    '-t1',
    `-c${connections}`,
    `-d${duration}s`,
    ...(lua === undefined ? [] : ['-s', script]),
    ...(token === undefined ? [] : ['-H', `X-Consul-Token: ${token}`]),
    url,
  ]
  try {
    if (warmUp > 0) load(warmUp)
    const stdout = load(seconds)
    const rate = Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1] ?? Number.NaN)
    if (Number.isNaN(rate) || stdout.includes('Non-2xx')) throw new Error(`wrk gave no clean figure:\n${stdout}`)
    return rate
  } finally {
    fs.rmSync(script, { force: true })
  }
}

/**
 * A wrk script that cycles through 1,000 keys with 200-byte values. All values differ, because an unchanged value is
 * not written.
 */
export const puts = `
wrk.method = "PUT"
local count = 0
request = function()
  count = count + 1
  return wrk.format(nil, "/v1/kv/bench/" .. (count % 1000), nil, string.format("%s%08d", run, count) .. string.rep("v", 184))
end
`

/** Formats a rate with thousands separators: `13,000/s`. */
export const rate = (count: number): string => `${Math.round(count).toLocaleString('en')}/s`
/** `1.5 ms`, `120 ms`. */
export const ms = (value: number): string => `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ms`
