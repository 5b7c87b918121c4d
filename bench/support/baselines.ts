import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { builtProgram } from '../../test/support/built-program.js'
import { startChild, type PrintingChild } from './printing-child.js'

/** Starts the baseline programs in `support/`, which do the same work as muster in plain Node.js. */
export interface Baselines {
  readonly directory: string
  /** Starts a server and returns its port. */
  start(name: string, ...args: readonly string[]): Promise<string>
  /** Starts node:http with the bytes that `url` returns, and returns its port. */
  startWithSameResponse(url: string, ...args: readonly string[]): Promise<string>
}

export async function withBaselines(work: (baselines: Baselines) => Promise<void>): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const children: PrintingChild[] = []
  const start: Baselines['start'] = async (name, ...args) => {
    const child = await startChild(name, args)
    children.push(child)
    return child.line
  }
  const sameBytes: Baselines['startWithSameResponse'] = async (url, ...args) => {
    const file = path.join(directory, `response-${children.length}`)
    fs.writeFileSync(file, await (await fetch(url)).text())
    return start('bare-http', file, ...args)
  }
  try {
    await work({ directory, start, startWithSameResponse: sameBytes })
  } finally {
    await Promise.all(children.map(child => child.stop()))
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

/** Runs a script in `support/` and returns the number that it prints. */
export function runForNumber(program: string, ...args: readonly (string | number)[]): number {
  const words = [builtProgram(`bench/support/${program}`), ...args.map(String)]
  const { stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 30_000 })
  const found = Number(stdout.trim() === '' ? Number.NaN : stdout)
  if (Number.isNaN(found)) throw new Error(`${program} printed no number: ${stderr}`)
  return found
}
