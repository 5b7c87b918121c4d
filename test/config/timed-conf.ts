import type { Test } from 'tap'
import type { ConfigLoad } from '../../src/config/index.js'
import { openConf } from './support.js'
import { loadAtOnce, planAtOnce } from './at-once.js'

type Files = Readonly<Record<string, unknown>>

/** A config directory that is loaded as a watching agent does it, on a clock that the test advances. */
export function watchedConf(t: Test, files: Files, onLoad: (load: ConfigLoad) => void = () => undefined) {
  const conf = openConf(t, files)
  let { source } = conf
  let now = 0
  let load = source.start()
  const loaded = (next: ConfigLoad): ConfigLoad => {
    onLoad(next)
    return (load = next)
  }
  const write = (changed: Files): void => {
    for (const [name, content] of Object.entries(changed))
      if (content === undefined) conf.remove(name)
      else conf.write(name, content)
  }
  return {
    remembered: conf.remembered,
    path: conf.path,
    /** Changes files without a load. Undefined deletes one. */
    write,
    change: (changed: Files): ConfigLoad => {
      write(changed)
      return loaded(
        loadAtOnce(source, { cause: 'file-event', changed: new Set(Object.keys(changed).map(conf.path)), now }),
      )
    },
    wait: (ms: number): ConfigLoad => {
      const end = now + ms
      while (load.wakeAt !== undefined && load.wakeAt <= end) {
        now = Math.max(load.wakeAt, now + 1)
        loaded(loadAtOnce(source, { cause: 'file-event', changed: new Set(load.waiting), now }))
      }
      now = end
      return load
    },
    reload: (): ConfigLoad => loaded(loadAtOnce(source, { cause: 'reload', now })),
    plan: (): ConfigLoad => planAtOnce(source, now),
    restart: (): ConfigLoad => loaded((source = conf.restart()).start()),
  }
}
