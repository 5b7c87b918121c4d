import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

export function resolveMirror(reader: SettingsReader, { server }: Pick<Mode, 'server'>) {
  const address = reader.text('mirror.address')
  if (address !== '' && !isApiAddress(address))
    reader.report('mirror.address', {
      code: 'bad-address',
      message: `the Consul address must be http(s)://host:port, found ${quote(address)}`,
      hint: 'e.g. "http://consul.example:8500"',
    })
  if (address !== '' && !server)
    reader.report('mirror.address', {
      severity: 'warning',
      code: 'ignored-key',
      message: '"mirror" is ignored: this is a client agent, and only servers mirror Consul',
    })
  for (const key of ['mirror.token', 'mirror.export', 'mirror.kv_exclude'])
    if (address === '' && reader.written(key) !== undefined)
      reader.report(key, {
        severity: 'warning',
        code: 'ignored-key',
        message: `"${key}" is ignored: "mirror.address" is not set`,
      })
  return {
    address: address.replace(/\/$/, ''),
    token: reader.text('mirror.token'),
    caFile: reader.text('mirror.ca_file'),
    /** Prefixes of the keys to mirror; '' matches all. */
    kvPrefixes: reader.list('mirror.kv_prefixes'),
    kvExclude: reader.list('mirror.kv_exclude'),
    export: reader.flag('mirror.export'),
    allowUnprotected: reader.flag('mirror.allow_unprotected'),
  }
}

function isApiAddress(text: string): boolean {
  if (!/^https?:\/\/[^/]+\/?$/.test(text) || !URL.canParse(text)) return false
  const { username, password } = new URL(text)
  return username === '' && password === ''
}
