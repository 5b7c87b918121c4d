import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'
import { milliseconds, parseDuration } from '../../lib/time/duration.js'

const minIntervalMs = 60_000

type AgentKind = Readonly<Record<'server' | 'dev', boolean>>

export function resolveSnapshots(reader: SettingsReader, kind: AgentKind) {
  const written = reader.text('snapshots.interval')
  const interval = parseDuration(written) ?? milliseconds(0)
  if (interval < minIntervalMs)
    reader.report('snapshots.interval', {
      code: 'out-of-range',
      message: `"snapshots.interval" must be at least 1m, found ${quote(written)}`,
    })
  const reason = reader.written('snapshots') === undefined ? undefined : reasonToIgnore(reader, kind)
  if (reason !== undefined)
    reader.report('snapshots', {
      severity: 'warning',
      code: 'ignored-key',
      message: `"snapshots" is ignored: ${reason}`,
    })
  return {
    directory: reason === undefined ? reader.text('snapshots.directory') : '',
    interval,
    retain: reader.number('snapshots.retain'),
  }
}

function reasonToIgnore(reader: SettingsReader, { server, dev }: AgentKind): string | undefined {
  if (dev) return 'with -dev nothing is written'
  // The other files may make the agent a server, and name the directory.
  if (reader.isPartial) return undefined
  if (!server) return 'this is a client agent, and only servers save snapshots'
  return reader.written('snapshots.directory') === undefined ? '"snapshots.directory" is not set' : undefined
}
