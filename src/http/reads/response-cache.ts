import { evictOldest } from '../../lib/data/evict-oldest.js'
import type { HeaderList } from '../header-list.js'
import { minGzipBytes, type PreparedBody } from '../response/prepared-body.js'
import type { AcceptedRequests } from '../route.js'

/** A serialized response for an exact request line, sent without parsing, lookups or serialization. */
export interface CachedResponse {
  readonly body: PreparedBody
  /** The `accepts` of the endpoint that produced it. */
  readonly accepts: AcceptedRequests
  readonly plain: HeaderList
  /** Headers for clients that accept gzip; `small` if compression is not worthwhile, undefined if not requested yet. */
  readonly gzip: HeaderList | 'small' | undefined
}

export interface ResponseCacheLimits {
  readonly bodies: number
  readonly bytes: number
  /** Maximum request lines per body, and their maximum length. */
  readonly urlsPerBody: number
  readonly urlLength: number
}

/** Fits every service of a large cluster in a few percent of a small machine's memory. */
const defaultCacheLimits: ResponseCacheLimits = {
  bodies: 4096,
  bytes: 64 * 1024 * 1024,
  urlsPerBody: 16,
  urlLength: 1024,
}

/** Maximum number of weak references to bodies that are too large to cache. */
const maxLarge = 64

interface CacheSlot {
  readonly body: PreparedBody
  readonly urls: string[]
  size: number
  used: boolean
}

/**
 * Caches serialized responses by content key (shared by blocking queries, which differ in their index) and by request
 * line (for the fast path). Each body tracks its own validity. Eviction is second-chance: entries unused since the last
 * pass go first.
 */
export class ResponseCache {
  readonly #limits: ResponseCacheLimits
  readonly #bodies = new Map<string, CacheSlot>()
  /** Bodies too large to cache, shared while they are being sent to a client. */
  readonly #large = new Map<string, WeakRef<PreparedBody>>()
  readonly #responses = new Map<string, { readonly response: CachedResponse; readonly slot: CacheSlot }>()
  #bytes = 0

  constructor(limits: ResponseCacheLimits = defaultCacheLimits) {
    this.#limits = limits
  }

  /** Bodies, request lines and bytes held. */
  get usage(): { readonly bodies: number; readonly urls: number; readonly bytes: number } {
    return { bodies: this.#bodies.size, urls: this.#responses.size, bytes: this.#bytes }
  }

  /** Returns the cached response for a request line, if still valid. */
  response(url: string): CachedResponse | undefined {
    const cached = this.#responses.get(url)
    if (cached?.response.body.fresh !== true) return undefined
    cached.slot.used = true
    return cached.response
  }

  /** Returns the cached body for a content key, if still valid. */
  body(key: string): PreparedBody | undefined {
    const slot = this.#bodies.get(key)
    if (slot === undefined) return this.#largeBody(key)
    if (!slot.body.fresh) return undefined
    slot.used = true
    return slot.body
  }

  /** Caches a body, replacing any previous one for the key. */
  cacheBody(key: string, body: PreparedBody): void {
    this.#drop(key)
    // Count the compressed copy up front, since it may be added later.
    const size = body.built.bytes.length * (body.built.bytes.length >= minGzipBytes ? 2 : 1) + key.length * 2 + 512
    if (key.length > this.#limits.urlLength * 2) return
    if (size > this.#limits.bytes / 4) {
      this.#shareLarge(key, body)
      return
    }
    this.#bodies.set(key, { body, urls: [], size, used: false })
    this.#bytes += size
    this.#evict()
  }

  /** Caches the response for a request line for as long as its body is cached under `key`. */
  cacheResponse(url: string, key: string, response: CachedResponse): void {
    const slot = this.#bodies.get(key)
    if (slot?.body !== response.body || url.length > this.#limits.urlLength) return
    const known = this.#responses.get(url)
    if (known?.slot !== slot) {
      if (slot.urls.length >= this.#limits.urlsPerBody) return
      slot.urls.push(url)
      const cost = url.length * 2 + 1024
      slot.size += cost
      this.#bytes += cost
    }
    this.#responses.set(url, { response, slot })
    this.#evict()
  }

  /** Drops all entries, as required after a change to settings that affect responses. */
  clear(): void {
    this.#bodies.clear()
    this.#responses.clear()
    this.#large.clear()
    this.#bytes = 0
  }

  #largeBody(key: string): PreparedBody | undefined {
    const body = this.#large.get(key)?.deref()
    return body?.fresh === true ? body : undefined
  }

  #shareLarge(key: string, body: PreparedBody): void {
    this.#large.delete(key)
    this.#large.set(key, new WeakRef(body))
    evictOldest(this.#large, maxLarge)
  }

  #evict(): void {
    for (const [key, slot] of this.#bodies) {
      if (this.#bodies.size <= this.#limits.bodies && this.#bytes <= this.#limits.bytes) return
      if (slot.used && slot.body.fresh) {
        slot.used = false
        this.#bodies.delete(key)
        this.#bodies.set(key, slot)
      } else {
        this.#drop(key)
      }
    }
  }

  #drop(key: string): void {
    const slot = this.#bodies.get(key)
    if (slot === undefined) return
    this.#bodies.delete(key)
    this.#bytes -= slot.size
    for (const url of slot.urls) if (this.#responses.get(url)?.slot === slot) this.#responses.delete(url)
  }
}
