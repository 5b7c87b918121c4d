import fs from 'node:fs'
import path from 'node:path'
import { flushFolderSync, removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { recordedSync, writeOrRetry } from '../../lib/fs/failed-writes.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { type JoinFailure, concernsEncryption } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { Keyring, readEncryptionKey, type KeyringKeys } from '../../lib/tls/index.js'
import { readEnrollment } from '../../setup/index.js'
import { keyringPath } from './data-dir.js'
import { keyDecision, persistKeyRecord, readKeyRecord, type KeyRecord } from './key-record.js'

type KeySettings = Pick<Settings, 'dataDir' | 'encryption'>

/** Consul's keyring file: a JSON array with the primary key first. Undefined if the agent uses none. */
const keyringFileOf = ({ dataDir, encryption }: KeySettings): string | undefined =>
  dataDir === '' || encryption.disableKeyringFile ? undefined : keyringPath(dataDir)

/** Returns the ID of the key that the operator has set, or ''. An enrollment's key only initializes the keyring. */
function configuredKeyId({ dataDir, encryption: { encrypt } }: KeySettings): string {
  return encrypt === '' || encrypt === readEnrollment(dataDir)?.key ? '' : readEncryptionKey(encrypt).id
}

/**
 * Reads the keyring file and compares `encrypt` with it. `keys` is undefined if `encrypt` initializes the keyring.
 * @throws MusterError KEYRING_FILE
 */
function inspect(settings: KeySettings, file: string) {
  const keys = readKeys(file)
  const record = readKeyRecord(file)
  const configured = configuredKeyId(settings)
  const ids = keys?.map(({ id }) => id)
  const decision = ids === undefined || configured === '' ? undefined : keyDecision(configured, ids, record)
  if (decision === 'reject') throw changedKeyError(file)
  const nextRecord: KeyRecord = {
    configured: configured === '' ? (record?.configured ?? '') : configured,
    members: record?.members ?? (keys === undefined ? 'never' : 'unknown'),
  }
  return { keys: decision === 'replace' ? undefined : keys, decision, nextRecord }
}

const changedKeyError = (file: string): MusterError =>
  new MusterError('KEYRING_FILE', `"encrypt" has changed to a key that is not in the keyring ${file}`, {
    hint:
      'to rotate the key, let the agent run with the previous value, and run "muster keyring -install NEW", '
      + '"muster keyring -use NEW" and "muster keyring -remove OLD"; then set "encrypt" to the new key. '
      + `If the other agents already use the new key, delete ${file} and restart this agent. `
      + 'If the previous key has leaked, do not rotate it: stop all agents, delete that file on each, and start them with the new key; then replace all ACL tokens, as docs/encryption.md describes',
  })

/**
 * Checks that an agent could start with this `encrypt` and its keyring file. Writes nothing.
 * @throws MusterError KEYRING_FILE, as {@link openKeyring} does
 */
export function assertKeyUsable(settings: KeySettings): void {
  const file = keyringFileOf(settings)
  if (file !== undefined) inspect(settings, file)
}

/** Returns what to do about an `encrypt` with which a running agent would not start again. */
export function pendingKeyRemedy(settings: KeySettings): string | undefined {
  try {
    assertKeyUsable(settings)
    return undefined
  } catch (error) {
    return error instanceof MusterError ? `a restart would fail; ${error.hint ?? error.message}` : undefined
  }
}

/**
 * Opens the agent's keyring; undefined if it has no keys. The keyring file takes precedence over an unchanged
 * `encrypt`, because the keys may have been rotated.
 * @throws MusterError KEYRING_FILE if the file is unusable, or `encrypt` has changed to a key that the file lacks
 */
export function openKeyring(settings: Settings, log: Logger): Keyring | undefined {
  const { encrypt } = settings.encryption
  const file = keyringFileOf(settings)
  if (file === undefined) return encrypt === '' ? undefined : new Keyring([readEncryptionKey(encrypt)], () => undefined)
  const persist = (encodedKeys: readonly string[]): void => {
    write(file, encodedKeys)
  }
  const { keys, decision, nextRecord } = inspect(settings, file)
  if (keys !== undefined) {
    if (encrypt === '')
      log.info('using the keyring in the data directory although "encrypt" is not set', {
        file,
        remedy: 'to return to plaintext, remove the file and restart',
      })
    if (decision === 'stale')
      log.warn('using the keyring in the data directory and ignoring "encrypt"', {
        file,
        remedy: 'change keys with "muster keyring"; to start over with "encrypt", remove the file and restart',
      })
    persistKeyRecord(file, nextRecord)
    return new Keyring(keys, persist)
  }
  if (encrypt === '') return undefined
  if (decision === 'replace') log.info('replaced the keyring, because "encrypt" has changed', { file })
  // Until the file is written, a restart gets the same key from `encrypt`. The record must therefore come second.
  writeOrRetry(file, () => {
    persist([encrypt])
    persistKeyRecord(file, nextRecord)
  })
  return new Keyring([readEncryptionKey(encrypt)], persist)
}

/**
 * Updates the record beside the keyring with what a running agent has learned.
 * @param encrypt the value that the files have now, which is accepted if the keyring has that key
 */
export function updateKeyRecord(settings: KeySettings, encrypt: string, members: KeyRecord['members']): void {
  const file = keyringFileOf(settings)
  const record = file === undefined ? undefined : readKeyRecord(file)
  if (file === undefined || record === undefined) return
  const id = configuredKeyId({ ...settings, encryption: { ...settings.encryption, encrypt } })
  persistKeyRecord(file, {
    configured: readKeys(file)?.some(key => key.id === id) === true ? id : record.configured,
    members: record.members === 'seen' || members === 'unknown' ? record.members : members,
  })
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
  return isOverridden && failures.some(concernsEncryption) ? [overridden, ...failures] : failures
}

interface KeyringDeps {
  readonly settings: KeySettings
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
