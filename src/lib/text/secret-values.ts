import { evictOldest } from '../data/evict-oldest.js'
import { isObject } from '../data/plain-data.js'
import { base64Forms, textForms } from './secret-forms.js'
import { withoutJoinTokens } from './request-secrets.js'

const hidden = '<hidden>'
/** A shorter secret is masked only where it is a whole value, since it occurs by chance in any text. */
const shortestEmbedded = 4
/** A shorter key or token was chosen by a person, and may be a word such as "root". */
const shortestKey = 16
const maxForms = 30_000

/** Values that must not be shown under any key. A replaced secret stays, since it may still be in use. */
export class SecretValues {
  readonly #forms = new Set<string>()
  /** Masked only where they are complete, and not listed in {@link forms}. */
  readonly #wholeForms = new Set<string>()
  #embedded: readonly string[] = []
  #reach = 0

  get isEmpty(): boolean {
    return this.#forms.size + this.#wholeForms.size === 0
  }

  /** Each secret as it may appear in messages and URLs. */
  get forms(): readonly string[] {
    return [...this.#forms]
  }

  /** How many bytes beyond a cut {@link mask} must see. */
  get reach(): number {
    return this.#reach
  }

  add(value: string): void {
    const secret = value.trim()
    if (secret === '') return
    this.#remember(this.#forms, textForms(secret))
    this.#remember(this.#wholeForms, base64Forms(secret))
  }

  /** Adds an encryption key or ACL token of the agent itself. */
  addKey(key: string): void {
    if (key.length >= shortestKey && !this.#wholeForms.has(key)) this.#remember(this.#wholeForms, textForms(key))
  }

  /** Returns `text.slice(start, end)` without secrets, including those that the cut splits. */
  mask(text: string, start = 0, end = text.length): string {
    if (this.isEmpty || start >= end) return text.slice(start, end)
    if (this.#forms.has(text.trim())) return hidden
    const searched = text.slice(0, end + this.#reach)
    const spans: (readonly [number, number])[] = []
    for (const form of this.#searchedForms())
      for (let at = searched.indexOf(form, start - form.length + 1); at >= 0 && at < end;) {
        spans.push([at, at + form.length])
        at = searched.indexOf(form, at + form.length)
      }
    let masked = ''
    let done = -1
    for (const [from, to] of spans.sort(([a], [b]) => a - b)) {
      if (from >= done) masked += text.slice(Math.max(done, start), Math.max(from, start)) + hidden
      done = Math.max(done, to)
    }
    return masked + text.slice(Math.max(done, start), end)
  }

  /** For a text whose rest is unknown: returns its length without the start of a secret at its end. */
  safeLength(text: string): number {
    let length = text.length
    for (const form of this.#searchedForms()) {
      const head = form.slice(0, shortestEmbedded)
      let at = text.indexOf(head, text.length - form.length + 1)
      while (at >= 0 && !form.startsWith(text.slice(at))) at = text.indexOf(head, at + 1)
      if (at >= 0) length = Math.min(length, at)
    }
    return length
  }

  /** Masks the strings in JSON data, and with `numbers` also the numbers that are secrets. Keys stay. */
  maskAll(value: unknown, { numbers = false } = {}): unknown {
    if (this.isEmpty) return value
    if (typeof value === 'string') return this.mask(value)
    if (typeof value === 'number') return numbers && this.#forms.has(String(value)) ? hidden : value
    if (Array.isArray(value)) return value.map(item => this.maskAll(item, { numbers }))
    if (!isObject(value)) return value
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, this.maskAll(item, { numbers })]))
  }

  #remember(known: Set<string>, forms: readonly string[]): void {
    for (const form of forms) {
      known.delete(form)
      known.add(form)
      this.#reach = Math.max(this.#reach, Buffer.byteLength(form))
    }
    evictOldest(known, maxForms)
    this.#embedded = []
  }

  #searchedForms(): readonly string[] {
    if (this.#embedded.length === 0)
      this.#embedded = [...this.#forms, ...this.#wholeForms].filter(form => form.length >= shortestEmbedded)
    return this.#embedded
  }
}

/** Masks `secrets` and join tokens in an error or a problem, which callers without a token may see. */
export const maskMessage = (message: string, secrets: Pick<SecretValues, 'mask'>): string =>
  withoutJoinTokens(secrets.mask(message))

/** What code that shortens a text needs. */
export type SecretMask = Pick<SecretValues, 'mask' | 'safeLength' | 'reach'>

export const noSecrets: SecretMask = new SecretValues()
