import type { CachedAnswer } from './cached-answer.js'

/** Limits for each of the cache's two generations. */
export interface AnswerCacheLimits {
  readonly entries: number
  readonly bytes: number
}

/** Clients choose the names, so the cache must be bounded. These limits exceed what a busy agent needs. */
const defaultLimits: AnswerCacheLimits = { entries: 4096, bytes: 32 * 1024 * 1024 }

/**
 * Size of the hash filter that records seen questions, and how many slots may be set before it is cleared. The ratio
 * keeps false positives to at most 1 in 16.
 */
const seenFilter = { slots: 65_536, used: 4096 }

/**
 * Caches answers by question in two generations. When the young generation is full, it replaces the old one. A hit in
 * the old generation promotes the entry. A flood of one-off names therefore does not evict entries in use, and lookup
 * and eviction are O(1).
 */
export class AnswerCache {
  readonly #limits: AnswerCacheLimits
  #young = new Map<string, CachedAnswer>()
  #old = new Map<string, CachedAnswer>()
  #youngBytes = 0
  readonly #seen = new Uint8Array(seenFilter.slots)
  #seenCount = 0

  constructor(limits: AnswerCacheLimits = defaultLimits) {
    this.#limits = limits
  }

  get(key: string): CachedAnswer | undefined {
    const cached = this.#young.get(key)
    if (cached !== undefined) return cached
    const older = this.#old.get(key)
    if (older !== undefined) {
      this.#old.delete(key)
      this.put(key, older)
    }
    return older
  }

  /**
   * Whether the question was seen recently, so that its answer is worth caching. Caching an answer costs four times as
   * much as encoding it, and made-up or randomly cased names are queried only once.
   */
  shouldCache(key: string): boolean {
    if (this.#young.has(key) || this.#old.has(key)) return true
    let hash = 0
    for (let at = 0; at < key.length; at++) hash = (Math.imul(hash, 31) + key.charCodeAt(at)) | 0
    const slot = (hash ^ (hash >>> 16)) & (seenFilter.slots - 1)
    if (this.#seen[slot] === 1) return true
    if (++this.#seenCount > seenFilter.used) {
      this.#seen.fill(0)
      this.#seenCount = 1
    }
    this.#seen[slot] = 1
    return false
  }

  put(key: string, answer: CachedAnswer): void {
    const bytes = answer.bytes + key.length
    if (bytes > this.#limits.bytes) return
    if (this.#young.size >= this.#limits.entries || this.#youngBytes + bytes > this.#limits.bytes) {
      this.#old = this.#young
      this.#young = new Map()
      this.#youngBytes = 0
    }
    this.#young.set(key, answer)
    this.#youngBytes += bytes
  }

  /** Drops all entries, as required after a settings change. */
  clear(): void {
    this.#young.clear()
    this.#old.clear()
    this.#youngBytes = 0
  }

  get size(): number {
    return this.#young.size + this.#old.size
  }
}
