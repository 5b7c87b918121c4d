import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { inTurns } from './in-turns.js'
import { startChild } from './printing-child.js'
import { perSecond, rate } from './wrk.js'

/** Runs a bare node:http server on a bare LMDB, and ends it afterwards. */
export async function withBareKv(work: (url: string) => Promise<void>): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const child = await startChild('bare-kv', [directory])
  try {
    await work(`http://127.0.0.1:${child.line}`)
  } finally {
    await child.end()
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

/** Puts the same load on an agent and on the bare server in turns, and gives the two texts of a row. */
export function besideBareKv(agentUrl: string, bareUrl: string, lua?: string): { ours: string; beside: string } {
  const load = (url: string) => (seconds: number) =>
    perSecond({ url, seconds, warmUp: 0, ...(lua !== undefined && { lua }) })
  const { ours, bare, share } = inTurns(load(agentUrl), load(bareUrl))
  return { ours: rate(ours), beside: `bare node:http on LMDB ${rate(bare)} (${share})` }
}
