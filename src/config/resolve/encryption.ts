import { MusterError } from '../../lib/errors.js'
import { readEncryptionKey } from '../../lib/tls/index.js'
import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

/** Resolves the settings with which agents authenticate each other. */
export function resolveEncryption(reader: SettingsReader, mode: Pick<Mode, 'server' | 'hasNoRole'>) {
  const encrypt = reader.text('encrypt')
  if (encrypt !== '') checkKey(reader, encrypt, mode)
  return {
    /** A secret key or join key. If '', RPCs between agents are plaintext. */
    encrypt,
    encryptVerifyIncoming: reader.flag('encrypt_verify_incoming'),
    encryptVerifyOutgoing: reader.flag('encrypt_verify_outgoing'),
    /** Keep keys in memory only. */
    disableKeyringFile: reader.flag('disable_keyring_file'),
  }
}

function checkKey(
  reader: SettingsReader,
  text: string,
  { server, hasNoRole }: Parameters<typeof resolveEncryption>[1],
): void {
  try {
    const { servers } = readEncryptionKey(text)
    if (server && !hasNoRole && servers.issuer === undefined) {
      reader.report('encrypt', {
        code: 'bad-value',
        message: '"encrypt" is a join key, which is only for client agents, but this is a server',
        hint: 'give servers the key that the join key was derived from',
      })
    }
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    const { code, message, hint } = error
    const start = code === 'ENCRYPT_KEY_SIZE' ? 'Failed to configure keyring: Invalid key' : 'encrypt has invalid key'
    reader.report('encrypt', {
      code: 'bad-value',
      message: `${start}: ${message}`,
      ...(hint !== undefined && { hint }),
    })
  }
}
