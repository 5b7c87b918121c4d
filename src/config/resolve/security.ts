import { readEncryptionKey } from '../../lib/tls/index.js'
import { quote } from '../read/key-diagnostic.js'
import type { Settings } from '../settings.js'
import type { SettingsReader } from './settings-reader.js'
import { unlessThrows } from '../../lib/errors.js'

type SecuritySettings = Pick<Settings, 'engine' | 'server' | 'hasNoRole' | 'tls' | 'autoEncrypt' | 'encryption'>

/** Rejects or warns about settings that suggest more protection between agents than they provide. */
export function checkSecurity(reader: SettingsReader, settings: SecuritySettings): void {
  const { engine, tls, encryption } = settings
  checkAutoEncrypt(reader, settings)
  if (engine === 'etcd' && encryption.encrypt === '') {
    const key = agentTlsKeys.find(one => reader.written(one) === true)
    if (key !== undefined)
      reader.reportMissing(key, {
        code: 'not-encrypted',
        message: `${quote(key)} asks for encryption, but Raft traffic between servers is encrypted only by "encrypt"`,
        hint: 'set the same "encrypt" on all servers; generate it with "muster keygen"',
      })
  }
  if (engine === 'none' && tls.internalRpc.verifyServerHostname && isServerKey(encryption.encrypt))
    reader.report('encrypt', {
      severity: 'warning',
      code: 'whole-key',
      message:
        '"verify_server_hostname" keeps client agents from posing as servers, but anyone with this "encrypt" key can take part in Raft',
      hint: 'give client agents a join key instead; derive it with "muster keygen -join"',
    })
}

const agentTlsKeys = [
  ...['', 'tls.defaults.', 'tls.internal_rpc.'].flatMap(part =>
    ['verify_incoming', 'verify_outgoing', 'verify_server_hostname'].map(name => `${part}${name}`),
  ),
  'verify_incoming_rpc',
  'auto_encrypt.allow_tls',
]

function checkAutoEncrypt(
  reader: SettingsReader,
  { server, hasNoRole, autoEncrypt, encryption }: SecuritySettings,
): void {
  const reject = (key: string, message: string, hint: string): void => {
    reader.report(key, { code: 'bad-value', message, hint })
  }
  if (autoEncrypt.tls && server && !hasNoRole)
    reject(
      'auto_encrypt.tls',
      'auto_encrypt.tls can only be used on a client.',
      'servers need "cert_file" and "key_file"',
    )
  if (autoEncrypt.allowTls && !server)
    reject('auto_encrypt.allow_tls', 'auto_encrypt.allow_tls can only be used on a server.', 'use "tls" instead')
  if (autoEncrypt.allowTls && encryption.encrypt === '')
    reader.reportMissing('auto_encrypt.allow_tls', {
      code: 'no-certificate',
      message: '"auto_encrypt.allow_tls" needs "encrypt": the certificates that servers issue are derived from it',
      hint: 'set the same "encrypt" on all servers; generate it with "muster keygen"',
    })
}

function isServerKey(encrypt: string): boolean {
  // The invalid key has already been reported.
  return unlessThrows(() => encrypt !== '' && readEncryptionKey(encrypt).servers.issuer !== undefined) ?? false
}
