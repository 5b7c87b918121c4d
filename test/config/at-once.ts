import type { ConfigSource, Trigger } from '../../src/config/source.js'
import { runAtOnce } from '../../src/lib/async/in-slices.js'

export const loadAtOnce = (source: ConfigSource, trigger: Trigger) => source.commit(runAtOnce(source.prepare(trigger)))

export const planAtOnce = (source: ConfigSource, now: number) => runAtOnce(source.plan(now))
