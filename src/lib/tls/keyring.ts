import { MusterError } from '../errors.js'
import { readEncryptionKey, type EncryptionKey } from './encryption-key.js'

/** An agent's keys, primary first. */
export type KeyringKeys = readonly [EncryptionKey, ...EncryptionKey[]]

export type KeyringChange = 'install' | 'use' | 'remove'

/** Rotation needs few keys at once: install the new key, use it, then remove the old one. */
const maxKeys = 8

/**
 * An agent's keys. It authenticates with the primary key and accepts peers that have any of them. Every change is
 * persisted before it takes effect.
 */
export class Keyring {
  #keys: KeyringKeys
  readonly #persist: (texts: readonly string[]) => void
  readonly #listeners = new Set<(change: KeyringChange) => void>()

  /** @param persist saves the keys in `encrypt` format; if it throws, nothing changes */
  constructor(keys: KeyringKeys, persist: (texts: readonly string[]) => void) {
    this.#keys = keys
    this.#persist = persist
  }

  /** Returns the same array until the keys change. */
  get keys(): KeyringKeys {
    return this.#keys
  }

  /** Calls `listener` after each change. */
  onChange(listener: (change: KeyringChange) => void): void {
    this.#listeners.add(listener)
  }

  /**
   * Adds an accepted key. Does nothing if it is already installed.
   * @throws MusterError ENCRYPT_KEY, ENCRYPT_KEY_SIZE, KEYRING_FULL
   */
  install(text: string): void {
    const key = readEncryptionKey(text)
    if (this.#has(key.id)) return
    if (this.#keys.length >= maxKeys)
      throw new MusterError('KEYRING_FULL', `there are ${maxKeys} keys already`, {
        hint: 'remove unused keys: muster keyring -remove KEY',
      })
    this.#set([...this.#keys, key], 'install')
  }

  /**
   * Makes an installed key the primary key.
   * @param id see {@link EncryptionKey.id}
   * @throws MusterError KEYRING_UNKNOWN
   */
  use(id: string): void {
    const key = this.#keys.find(one => one.id === id)
    if (key === undefined) throw unknownKey()
    if (key !== this.#keys[0]) this.#set([key, ...this.#keys.filter(one => one !== key)], 'use')
  }

  /**
   * Removes a key. Does nothing if it is not installed.
   * @throws MusterError KEYRING_IN_USE for the primary key
   */
  remove(id: string): void {
    const [first, ...others] = this.#keys
    if (first.id === id) throw keyInUse()
    if (this.#has(id)) this.#set([first, ...others.filter(one => one.id !== id)], 'remove')
  }

  #has(id: string): boolean {
    return this.#keys.some(key => key.id === id)
  }

  #set(keys: KeyringKeys, change: KeyringChange): void {
    this.#persist(keys.map(({ text }) => text))
    this.#keys = keys
    for (const listener of this.#listeners) listener(change)
  }
}

/** Returns the error that an agent with these keys, primary first, would give for a `use` or `remove`. */
export function keyringChangeError(
  change: Exclude<KeyringChange, 'install'>,
  id: string,
  keys: readonly Pick<EncryptionKey, 'id'>[],
): MusterError | undefined {
  if (change === 'use') return keys.some(key => key.id === id) ? undefined : unknownKey()
  return keys[0]?.id === id ? keyInUse() : undefined
}

// Both messages match Consul's.
const unknownKey = (): MusterError => new MusterError('KEYRING_UNKNOWN', 'Requested key is not in the keyring')
const keyInUse = (): MusterError => new MusterError('KEYRING_IN_USE', 'Removing the primary key is not allowed')
