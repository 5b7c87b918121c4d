import { minutes } from '../../lib/time/duration.js'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

export function resolveChangeLog(reader: SettingsReader, { server }: Pick<Mode, 'server'>) {
  const maxAge = reader.duration('change_log.max_age')
  if (maxAge < minutes(1))
    reader.report('change_log.max_age', {
      code: 'bad-duration',
      message: `"change_log.max_age" must be at least 1m, found ${quote(reader.text('change_log.max_age'))}`,
      hint: 'to record nothing, set "change_log.enabled" to false',
    })
  if (!server && !reader.isPartial && reader.written('change_log') !== undefined)
    reader.report('change_log', {
      severity: 'warning',
      code: 'ignored-key',
      message: '"change_log" is ignored: this is a client agent, and only servers record changes',
    })
  return {
    enabled: reader.flag('change_log.enabled'),
    maxBytes: reader.number('change_log.max_bytes'),
    maxAge,
    keyPrefixes: reader.list('change_log.key_prefixes'),
  }
}
