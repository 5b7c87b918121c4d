import fs from 'node:fs'
import path from 'node:path'
import { flushFolderSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { Keyring, readEncryptionKey, type Keys } from '../../lib/tls/index.js'

/** Consul's keyring file: a JSON array with the primary key first. */
const keyringPath = (dataDir: string): string => path.join(dataDir, 'serf', 'local.keyring')

/**
 * Opens the agent's keyring; undefined if it has no keys. The keyring file takes precedence because the keys may have
 * been rotated. `encrypt` only initializes it.
 * @throws MusterError KEYRING_FILE if the file is unusable
 */
export function openKeyring({ dataDir, encryption }: Settings, log: Logger): Keyring | undefined {
  const { encrypt, disableKeyringFile } = encryption
  const file = dataDir === '' || disableKeyringFile ? undefined : keyringPath(dataDir)
  const keep = (texts: readonly string[]): void => {
    if (file !== undefined) write(file, texts)
  }
  const kept = file === undefined ? undefined : readKeys(file)
  if (kept !== undefined) {
    if (encrypt === '')
      log.info('using the keyring in the data directory although "encrypt" is not set', {
        file,
        remedy: 'to return to plaintext, remove the file and restart',
      })
    else if (kept.every(({ text }) => text !== encrypt))
      log.warn('using the keyring in the data directory and ignoring "encrypt"', {
        file,
        remedy: 'change keys with "muster keyring"; to start over with "encrypt", remove the file and restart',
      })
    return new Keyring(kept, keep)
  }
  if (encrypt === '') return undefined
  keep([encrypt])
  return new Keyring([readEncryptionKey(encrypt)], keep)
}

function readKeys(file: string): Keys | undefined {
  const fault = (reason: string, cause?: unknown): MusterError =>
    new MusterError('KEYRING_FILE', `the keys in ${file} cannot be used: ${reason}`, {
      cause,
      hint: 'restore the file, or remove it to start over with the key in "encrypt"',
    })
  try {
    const text = readSmallFile(file)
    if (text === undefined) return undefined
    const texts: unknown = JSON.parse(text)
    if (!Array.isArray(texts)) throw new Error('expected a JSON array')
    const [first, ...others] = texts.map(one => readEncryptionKey(String(one)))
    if (first === undefined) throw new Error('it is empty')
    return [first, ...others]
  } catch (error) {
    // The message of a syntax error quotes the file, which holds the keys.
    throw error instanceof SyntaxError ? fault('it is not valid JSON') : fault(errorMessage(error), error)
  }
}

function write(file: string, texts: readonly string[]): void {
  const folder = path.dirname(file)
  if (fs.mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) flushFolderSync(path.dirname(folder))
  replaceFileSync(file, `${JSON.stringify(texts, undefined, 2)}\n`)
}
