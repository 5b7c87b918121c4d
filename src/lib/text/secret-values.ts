import { keepNewest } from '../data/keep-newest.js'
import { isObject } from '../data/plain-data.js'

const hidden = '<hidden>'
/** A shorter secret is masked only where it is a whole value, since it occurs by chance in any text. */
const shortestEmbedded = 4
const shortestLine = 8
const maxForms = 10_000

/** Values that must not be shown under any key. A replaced secret stays, since it may still be in use. */
export class SecretValues {
  readonly #forms = new Set<string>()
  #longestFirst: readonly string[] | undefined

  get isEmpty(): boolean {
    return this.#forms.size === 0
  }

  /** Each secret as it may appear in messages and URLs. */
  get forms(): readonly string[] {
    return (this.#longestFirst ??= [...this.#forms].sort((a, b) => b.length - a.length))
  }

  add(value: string): void {
    const secret = value.trim()
    if (secret === '') return
    const quoted = JSON.stringify(secret).slice(1, -1)
    // Unlike encodeURI, these accept any string.
    const url = new URL('http://host/')
    url.pathname = url.search = `/${secret}`
    // A diff puts a mark before each line.
    const lines = secret.split(/\r?\n/).filter(line => line.length >= shortestLine)
    for (const form of [...lines, secret, secret.toLowerCase(), quoted, url.pathname.slice(1), url.search.slice(2)]) {
      this.#forms.delete(form)
      if (form !== '') this.#forms.add(form)
    }
    keepNewest(this.#forms, maxForms)
    this.#longestFirst = undefined
  }

  mask(text: string): string {
    if (this.isEmpty) return text
    if (this.#forms.has(text.trim())) return hidden
    // Splitting first keeps a later secret from matching inside the replacement.
    const split = (parts: readonly string[], form: string) => parts.flatMap(part => part.split(form))
    const found = this.forms.filter(form => form.length >= shortestEmbedded && text.includes(form))
    return found.reduce(split, [text]).join(hidden)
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
}
