import { MusterError } from '../common/errors.js'
import { readEncryptionKey, type EncryptionKey } from './encryption-key.js'

/** Keys of an agent, the one in use first. */
export type Keys = readonly [EncryptionKey, ...EncryptionKey[]]

/** What was done with a key. */
export type KeyringChange = 'install' | 'use' | 'remove'

/** More are not needed at once: a key is replaced by installing one, using it, and removing the other. */
const maxKeys = 8

/**
 * The keys of an agent: it proves itself with the first, and takes whoever has any of them. All change in one way: what
 * is kept first, then what is in use.
 */
export class Keyring {
  #keys: Keys
  readonly #keep: (texts: readonly string[]) => void
  readonly #listeners = new Set<(change: KeyringChange) => void>()

  /** @param keep writes the keys down, as `encrypt` has them; what it throws leaves all as it was */
  constructor(keys: Keys, keep: (texts: readonly string[]) => void) {
    this.#keys = keys
    this.#keep = keep
  }

  /** The same list until there is another. */
  get keys(): Keys {
    return this.#keys
  }

  /** Calls `listener` after each change. */
  onChange(listener: (change: KeyringChange) => void): void {
    this.#listeners.add(listener)
  }

  /**
   * Has another key taken from now on. One that is there already is fine.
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
   * Has this agent prove itself with a key that it has.
   * @param id see {@link EncryptionKey.id}
   * @throws MusterError KEYRING_UNKNOWN
   */
  use(id: string): void {
    const key = this.#keys.find(one => one.id === id)
    if (key === undefined) throw unknownKey()
    if (key !== this.#keys[0]) this.#set([key, ...this.#keys.filter(one => one !== key)], 'use')
  }

  /** Has a key taken no more. One that is not there is fine. @throws MusterError KEYRING_IN_USE for the one in use */
  remove(id: string): void {
    const [first, ...others] = this.#keys
    if (first.id === id) throw keyInUse()
    if (this.#has(id)) this.#set([first, ...others.filter(one => one.id !== id)], 'remove')
  }

  #has(id: string): boolean {
    return this.#keys.some(key => key.id === id)
  }

  #set(keys: Keys, change: KeyringChange): void {
    this.#keep(keys.map(({ text }) => text))
    this.#keys = keys
    for (const listener of this.#listeners) listener(change)
  }
}

/** Why an agent with these keys, the one in use first, would not use or remove one of them. */
export function keyringRefusal(
  change: Exclude<KeyringChange, 'install'>,
  id: string,
  keys: readonly Pick<EncryptionKey, 'id'>[],
): MusterError | undefined {
  if (change === 'use') return keys.some(key => key.id === id) ? undefined : unknownKey()
  return keys[0]?.id === id ? keyInUse() : undefined
}

// Both in Consul's words.
const unknownKey = (): MusterError => new MusterError('KEYRING_UNKNOWN', 'Requested key is not in the keyring')
const keyInUse = (): MusterError => new MusterError('KEYRING_IN_USE', 'Removing the primary key is not allowed')
