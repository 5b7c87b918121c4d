import { pathPart, type Agent } from './agent.js'

export interface KeyValueEntry {
  readonly key: string
  readonly value: Buffer
  /** The modify index, which `cas` compares. Changes with each write. */
  readonly index: number
}

export interface WriteOptions {
  /** Write only if the entry still has this index. With 0, write only if the key does not exist. */
  readonly cas?: number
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

/** The KV store of a datacenter. All methods throw AgentError if the agent rejects the request or does not respond. */
export class KeyValues {
  readonly #agent: Agent

  constructor(agent: Agent) {
    this.#agent = agent
  }

  /** Returns the entry, or undefined if the key does not exist. */
  async get(key: string): Promise<KeyValueEntry | undefined> {
    const { body } = await this.#agent.request<[StoredEntry]>(keyPath(key))
    if (body === undefined) return undefined
    const [{ Key, Value, ModifyIndex }] = body
    return { key: Key, value: Buffer.from(Value ?? '', 'base64'), index: ModifyIndex }
  }

  /** Writes a value. Returns false if the `cas` check failed. */
  async put(key: string, value: string | Uint8Array<ArrayBuffer>, { cas }: WriteOptions = {}): Promise<boolean> {
    return (await this.#agent.request(keyPath(key), { method: 'PUT', query: { cas }, body: value })).body === true
  }

  /** Deletes a key. Returns false if the `cas` check failed. */
  async delete(key: string, { cas }: WriteOptions = {}): Promise<boolean> {
    return (await this.#agent.request(keyPath(key), { method: 'DELETE', query: { cas } })).body === true
  }
}

export function keyPath(key: string): string {
  return `kv/${pathPart(key)}`
}
