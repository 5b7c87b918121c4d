import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { inTurns } from './in-turns.js'
import { startChild } from './printing-child.js'
import { perSecond, rate } from './wrk.js'

/** Runs the baseline KV server for the duration of `work`. */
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

/** Applies the same load to an agent and the baseline server in turn, and returns the two cells of a result row. */
export function besideBareKv(agentUrl: string, bareUrl: string, lua?: string): { ours: string; beside: string } {
  const load = (url: string) => (seconds: number) =>
    perSecond({ url, seconds, warmUp: 0, ...(lua !== undefined && { lua }) })
  const { ours, bare, share } = inTurns(load(agentUrl), load(bareUrl))
  return { ours: rate(ours), beside: `bare node:http on LMDB ${rate(bare)} (${share})` }
}
