import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { AutoJoin } from '../../src/auto-join/index.js'
import type { AutoJoinOptions } from '../../src/auto-join/auto-join.js'
import { commandClock } from '../../src/lib/async/clock.js'
import { noSecrets } from '../../src/lib/text/secret-values.js'
import { writeConf } from '../support/agent-process.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

export function newAutoJoin(t: Test, entries: readonly string[], more: Partial<AutoJoinOptions> = {}): AutoJoin {
  const autoJoin = new AutoJoin({
    entries,
    interval: 30_000,
    env: { PATH: process.env.PATH },
    secrets: noSecrets,
    clock: commandClock,
    random: () => 0,
    log: new RecordingLog(),
    ...more,
  })
  t.teardown(() => {
    autoJoin.close()
  })
  return autoJoin
}

/** Runs one lookup as an agent does, and returns the sorted addresses. */
export async function runLookup(t: Test, entry: string, env?: AutoJoinOptions['env']): Promise<readonly string[]> {
  let found: readonly string[] = []
  await newAutoJoin(t, [entry], env && { env }).join([], addresses => Promise.resolve((found = addresses).length))
  return found.toSorted()
}

/** An `exec=` entry whose shell script can be replaced, and which counts its runs. */
export function scriptEntry(t: Test, script: string) {
  const file = path.join(temporaryDirectory(t), 'find.sh')
  const write = (text: string): void => {
    writeConf(file, `echo >> ${file}.runs\n${text}\n`)
  }
  write(script)
  const runs = (): number => fs.statSync(`${file}.runs`, { throwIfNoEntry: false })?.size ?? 0
  return { entry: `exec=/bin/sh ${file}`, write, runs }
}
