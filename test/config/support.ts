import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { parseFlags } from '../../src/lib/process/flags.js'
import { agentFlags, ConfigSource, configPaths } from '../../src/config/index.js'
import type { ConfigLoad, LastGoodStore, SourceInput } from '../../src/config/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { loadAtOnce } from './at-once.js'

/** A folder of configuration files that a test changes, and a source that reads it. */
export interface Conf {
  readonly folder: string
  readonly source: ConfigSource
  /** The persisted last good contents, by path. */
  readonly remembered: Map<string, string>
  readonly path: (name: string) => string
  readonly write: (name: string, content: unknown) => void
  readonly remove: (name: string) => void
  /** Starts the source, or requests a reload if it has started. */
  load(): ConfigLoad
  /** Loads the named files as after their events. `now` is in ms. */
  onEvent(names: readonly string[], now?: number): ConfigLoad
  /** Changes files (undefined removes) and requests a reload. */
  change(files: Readonly<Record<string, unknown>>): ConfigLoad
  /** Simulates a restart: a new source for the same folder and the same last good store. */
  restart(input?: Partial<SourceInput>): ConfigSource
}

/** A store of last good contents that is backed by a map. */
const storeOn = (map: Map<string, string>): LastGoodStore => ({
  all: () => [...map].map(([file, text]) => ({ path: file, text })),
  set: (file, text) => {
    if (text === undefined) map.delete(file)
    else map.set(file, text)
  },
})

/** Writes files into a temporary folder and makes a source for it; flags are those of `muster agent`. */
export function openConf(
  t: Test,
  files: Readonly<Record<string, unknown>>,
  flags: readonly string[] = [],
  input: Partial<SourceInput> = {},
): Conf {
  const folder = temporaryDirectory(t)
  const remembered = new Map<string, string>()
  const parsed = parseFlags(agentFlags, [`-config-dir=${folder}`, ...flags])
  const open = (more: Partial<SourceInput> = {}): ConfigSource =>
    new ConfigSource({
      paths: configPaths(parsed),
      flags: parsed,
      hostname: 'host-1',
      interfaces: () => [],
      lastGood: storeOn(remembered),
      ...input,
      ...more,
    })
  const conf = {
    folder,
    remembered,
    path: (name: string) => path.join(folder, name),
    write: (name: string, content: unknown) => {
      const temporary = path.join(folder, `.${name}.tmp`)
      fs.writeFileSync(temporary, typeof content === 'string' ? content : JSON.stringify(content))
      fs.renameSync(temporary, path.join(folder, name))
    },
    remove: (name: string) => {
      fs.rmSync(path.join(folder, name))
    },
  }
  for (const [name, content] of Object.entries(files)) conf.write(name, content)
  const source = open()
  let isStarted = false
  const load = (): ConfigLoad => {
    if (isStarted) return loadAtOnce(source, { cause: 'reload', now: 0 })
    isStarted = true
    return source.start()
  }
  return {
    ...conf,
    source,
    load,
    onEvent: (names, now = 0) =>
      loadAtOnce(source, { cause: 'file-event', changed: new Set(names.map(conf.path)), now }),
    restart: open,
    change: changed => {
      for (const [name, content] of Object.entries(changed)) {
        if (content === undefined) conf.remove(name)
        else conf.write(name, content)
      }
      return load()
    },
  }
}

/** The state of each file: `web.json applied`. */
export const states = (load: ConfigLoad): string[] =>
  load.files.map(file => `${path.basename(file.path)} ${file.state}`)

/** The diagnostics as `web.json:4:7 error unknown-key`. */
export const findings = (load: ConfigLoad): string[] =>
  load.diagnostics.map(
    ({ at, severity, code }) =>
      `${at === undefined ? '' : `${path.basename(at.file)}:${at.line}:${at.column} `}${severity} ${code}`,
  )
