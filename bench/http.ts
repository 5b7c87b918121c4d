import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { testAuthority, writePem } from '../test/support/authority.js'
import { startChild } from './support/printing-child.js'
import { row } from './support/row.js'

/** Seconds per case, after a one-second warm-up. */
const duration = 5

const cases = [
  { what: 'health/service?passing, 3 instances', target: '/v1/health/service/few?passing', goal: 40_000 },
  { what: 'health/service?passing, 100 instances', target: '/v1/health/service/many?passing', goal: 20_000 },
] as const

/**
 * Measures HTTP and HTTPS requests per second, against bare node:http and node:https servers that return the same
 * bytes. Requires `wrk`.
 */
export async function run(): Promise<void> {
  if (spawnSync('wrk', ['-v']).error !== undefined) {
    row('http', 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const file = path.join(directory, 'answer')
  writePem(directory, testAuthority().sign('bench.test'))
  try {
    for (const { what, target, goal } of cases) {
      const ours = await measure('http-server', [], target, file)
      const bare = await measure('bare-http', [file], target)
      row(
        'http',
        what,
        perSecond(ours),
        `bare node:http ${perSecond(bare)} (${share(ours, bare)}), ${fs.statSync(file).size} bytes each; goal >= ${goal.toLocaleString('en')}`,
      )
      const secure = await measure('http-server', ['https', directory], `https:${target}`)
      const bareSecure = await measure('bare-http', [file, directory], `https:${target}`)
      row(
        'http',
        `${what}, HTTPS`,
        perSecond(secure),
        `bare node:https ${perSecond(bareSecure)} (${share(secure, bareSecure)})`,
      )
    }
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

const share = (ours: number, bare: number): string => `${Math.round((100 * ours) / bare)}%`
const perSecond = (count: number): string => `${Math.round(count).toLocaleString('en')} req/s`

/**
 * Starts a server in `support/`, loads it and stops it. Uses TLS if the target starts with `https:`. Saves the response
 * to `copy`, if given.
 */
async function measure(server: string, args: readonly string[], target: string, copy?: string): Promise<number> {
  const child = await startChild(server, args)
  try {
    const [, scheme = 'http:', path = ''] = /^(https:)?(.*)$/.exec(target) ?? []
    const url = `${scheme}//127.0.0.1:${child.line}${path}`
    if (copy !== undefined)
      fs.writeFileSync(
        copy,
        Buffer.from(await (await fetch(url, { headers: { 'accept-encoding': 'identity' } })).arrayBuffer()),
      )
    spawnSync('wrk', ['-t1', '-c64', '-d1s', url])
    const { stdout } = spawnSync('wrk', ['-t1', '-c64', `-d${duration}s`, url], { encoding: 'utf8' })
    const rate = Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1] ?? Number.NaN)
    if (Number.isNaN(rate) || stdout.includes('Non-2xx')) throw new Error(`wrk gave no clean figure:\n${stdout}`)
    return rate
  } finally {
    await child.end()
  }
}
