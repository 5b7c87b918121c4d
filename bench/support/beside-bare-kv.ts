import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { startChild } from './printing-child.js'
import { quantiles } from './row.js'
import { perSecond, rate } from './wrk.js'

/** Turns are many and short: a shared machine changes its speed within seconds, so only neighbours compare. */
const turns = 25
const seconds = 1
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

/**
 * Puts the same load on an agent and on the bare server in turns, and gives the two texts of a row: the median rates,
 * and the agent's share of the bare rate turn by turn, as its median and its spread.
 */
export function besideBareKv(agentUrl: string, bareUrl: string, lua?: string): { ours: string; beside: string } {
  const pairs = Array.from({ length: turns }, (_, turn) => {
    const load = { seconds, warmUp: turn === 0 ? warmUp : 0, ...(lua !== undefined && { lua }) }
    return { ours: perSecond({ url: agentUrl, ...load }), bare: perSecond({ url: bareUrl, ...load }) }
  })
  const medianRate = (side: 'ours' | 'bare'): string => rate(quantiles(pairs.map(pair => pair[side])).median)
  const shares = pairs.map(({ ours, bare }) => Math.round((100 * ours) / bare))
  const share = `${quantiles(shares).median}%, turns from ${Math.min(...shares)} to ${Math.max(...shares)}%`
  return { ours: medianRate('ours'), beside: `bare node:http on LMDB ${medianRate('bare')} (${share})` }
}
