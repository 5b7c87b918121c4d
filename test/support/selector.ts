import { ServerSelector, type ServerSelectorDeps } from '../../src/cluster/server-selector.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { RecordingLog } from './recording-log.js'

/** A selector for these servers. Until it is started, it checks them only when a request has failed. */
export const testSelector = (
  rpc: ServerSelectorDeps['rpc'],
  ranked: () => readonly string[],
  clock: Clock = systemClock,
): ServerSelector => new ServerSelector({ ranked, rpc, clock, random: () => 0.5, log: new RecordingLog() })
