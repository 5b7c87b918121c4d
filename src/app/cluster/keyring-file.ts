import fs from 'node:fs'
import path from 'node:path'
import { flushFolderSync, removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { recordedSync, writeOrRetry } from '../../lib/fs/failed-writes.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { JoinFailure } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { Keyring, readEncryptionKey, type KeyringKeys } from '../../lib/tls/index.js'
import { keyringPath } from '../startup/data-dir.js'

/** Consul's keyring file: a JSON array with the primary key first. Undefined if the agent uses none. */
const keyringFileOf = ({ dataDir, encryption }: Pick<Settings, 'dataDir' | 'encryption'>): string | undefined =>
  dataDir === '' || encryption.disableKeyringFile ? undefined : keyringPath(dataDir)

/**
 * Opens the agent's keyring; undefined if it has no keys. The keyring file takes precedence because the keys may have
 * been rotated. `encrypt` only initializes it.
 * @throws MusterError KEYRING_FILE if the file is unusable
 */
export function openKeyring(settings: Settings, log: Logger): Keyring | undefined {
  const { encrypt } = settings.encryption
  const file = keyringFileOf(settings)
  const persist = (encodedKeys: readonly string[]): void => {
    if (file !== undefined) write(file, encodedKeys)
  }
  const persisted = file === undefined ? undefined : readKeys(file)
  if (persisted !== undefined) {
    if (encrypt === '')
      log.info('using the keyring in the data directory although "encrypt" is not set', {
        file,
        remedy: 'to return to plaintext, remove the file and restart',
      })
    else if (settings.enrollment !== 'done' && persisted.every(({ text }) => text !== encrypt))
      log.warn('using the keyring in the data directory and ignoring "encrypt"', {
        file,
        remedy: 'change keys with "muster keyring"; to start over with "encrypt", remove the file and restart',
      })
    return new Keyring(persisted, persist)
  }
  if (encrypt === '') return undefined
  // Until the file is written, a restart gets the same key from `encrypt`.
  if (file !== undefined)
    writeOrRetry(file, () => {
      persist([encrypt])
    })
  return new Keyring([readEncryptionKey(encrypt)], persist)
}

/** Removes a keyring file that lacks a key, since the file would override it. @throws MusterError KEYRING_FILE */
export function removeForeignKeyring(settings: Settings, key: string): void {
  const file = keyringFileOf(settings)
  if (file !== undefined && readKeys(file)?.every(({ text }) => text !== key) === true) removeFileSync(file)
}

/**
 * If a failure concerns encryption and the keyring file overrides `encrypt`, adds a failure that reports the override,
 * because correcting the setting would have no effect. The override alone is not reported: it is normal after a key
 * rotation.
 */
export function withKeyringOverride(failures: readonly JoinFailure[], deps: KeyringDeps): readonly JoinFailure[] {
  const { settings, identities } = deps
  const key = identities.agent.keyring?.keys[0].text
  const isOverridden = key !== undefined && key !== settings.encryption.encrypt && keyringFileOf(settings) !== undefined
  return isOverridden && failures.some(({ hint }) => hint?.includes('"encrypt"')) ? [overridden, ...failures] : failures
}

interface KeyringDeps {
  readonly settings: Pick<Settings, 'dataDir' | 'encryption'>
  readonly identities: { readonly agent: { readonly keyring?: Pick<Keyring, 'keys'> | undefined } }
}

const overridden: JoinFailure = {
  reason: 'the keyring file serf/local.keyring in the data directory of this agent overrides its "encrypt" setting',
  hint: 'if "encrypt" is right on this agent, remove that keyring file and restart it',
}

function readKeys(file: string): KeyringKeys | undefined {
  const keyringError = (reason: string, cause?: unknown): MusterError =>
    new MusterError('KEYRING_FILE', `the keys in ${file} cannot be used: ${reason}`, {
      cause,
      hint: 'restore the file, or remove it to start over with the key in "encrypt"',
    })
  try {
    const text = readSmallFile(file)
    if (text === undefined) return undefined
    const encodedKeys: unknown = JSON.parse(text)
    if (!Array.isArray(encodedKeys)) throw new Error('expected a JSON array')
    const [first, ...others] = encodedKeys.map(one => readEncryptionKey(String(one)))
    if (first === undefined) throw new Error('it is empty')
    return [first, ...others]
  } catch (error) {
    // The message of a syntax error quotes the file, which holds the keys.
    throw error instanceof SyntaxError ? keyringError('it is not valid JSON') : keyringError(errorMessage(error), error)
  }
}

function write(file: string, encodedKeys: readonly string[]): void {
  const folder = path.dirname(file)
  recordedSync(file, () => {
    if (fs.mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) flushFolderSync(path.dirname(folder))
    replaceFileSync(file, `${JSON.stringify(encodedKeys, undefined, 2)}\n`)
  })
}
