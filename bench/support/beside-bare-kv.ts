import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { startChild } from './printing-child.js'
import { perSecond, rate } from './wrk.js'

/** How often both are asked in turns, of which the best counts: a noise only takes away. */
const turns = 5
const seconds = 2
/** Before the first turn: V8 compiles anew for some seconds what is called often. */
const warmUp = 4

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
  let ours = 0
  let bare = 0
  for (let turn = 0; turn < turns; turn++) {
    const load = { seconds, warmUp: turn === 0 ? warmUp : 0, ...(lua !== undefined && { lua }) }
    ours = Math.max(ours, perSecond({ url: agentUrl, ...load }))
    bare = Math.max(bare, perSecond({ url: bareUrl, ...load }))
  }
  return { ours: rate(ours), beside: `bare node:http on LMDB ${rate(bare)} (${Math.round((100 * ours) / bare)}%)` }
}
