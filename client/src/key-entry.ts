import { pathPart } from './agent.js'

export interface KeyValueEntry {
  readonly key: string
  readonly value: Buffer
  /** The modify index, which `cas` compares. Changes with each write. */
  readonly index: number
}

/** The fields used from an entry of `GET /v1/kv/KEY`. */
export interface StoredEntry {
  readonly Key: string
  /** Base64-encoded. */
  readonly Value: string | null
  readonly ModifyIndex: number
  /** The session that holds the lock. */
  readonly Session?: string
}

export function toEntry({ Key, Value, ModifyIndex }: StoredEntry): KeyValueEntry {
  return { key: Key, value: Buffer.from(Value ?? '', 'base64'), index: ModifyIndex }
}

export function keyPath(key: string): string {
  return `kv/${pathPart(key)}`
}

/** Unlike a key, a prefix may be empty. */
export function prefixPath(prefix: string): string {
  return prefix === '' ? 'kv/' : keyPath(prefix)
}
