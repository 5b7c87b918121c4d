import { isSpace } from '../../../lib/syntax/space.js'
import JSON5 from 'json5'
import { isQuote, skipComment, skipString, skipTrivia } from '../../../lib/json/skip.js'
import type { ValueOffsets } from './value-offsets.js'

/** A key that appears twice in one object, with the offsets of both occurrences. */
export interface Duplicate {
  readonly path: readonly (string | number)[]
  readonly first: number
  readonly second: number
}

/** The offsets of a document's keys and elements, and its duplicate keys. */
export interface JsonOffsets {
  readonly root: ValueOffsets
  readonly duplicates: readonly Duplicate[]
}

const openBrace = 123
const closeBrace = 125
const openBracket = 91
const closeBracket = 93
const comma = 44

/**
 * Records the offsets of keys and elements, `levels` containers deep, and skips anything deeper. The text must be valid
 * JSON5 (it was parsed before) and must not be nested deeply enough to overflow the stack.
 */
export function scanJsonOffsets(text: string, levels: number): JsonOffsets {
  const scanner = new Scanner(text)
  const start = skipTrivia(text, 0)
  const root: ValueOffsets = { key: start, value: start }
  scanner.value(root, levels)
  return { root, duplicates: scanner.duplicates }
}

class Scanner {
  readonly duplicates: Duplicate[] = []
  readonly #text: string
  readonly #path: (string | number)[] = []
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  /** Scans the value at `offsets`, and records its members while `levels` is above 0. */
  value(offsets: ValueOffsets, levels: number): void {
    this.#at = offsets.value
    const code = this.#text.charCodeAt(offsets.value)
    if (code === openBrace && levels > 0) this.#object(offsets, levels)
    else if (code === openBracket && levels > 0) this.#list(offsets, levels)
    else if (code === openBrace || code === openBracket) this.#skipContainer()
    else if (isQuote(code)) this.#at = skipString(this.#text, this.#at)
    else this.#skipWord()
  }

  #object(offsets: ValueOffsets, levels: number): void {
    const members = (offsets.members = new Map<string | number, ValueOffsets>())
    for (let code = this.#enter(); code !== closeBrace && this.#at < this.#text.length; code = this.#separator()) {
      const at = this.#at
      const key = this.#key()
      this.#at = skipTrivia(this.#text, this.#at)
      const value = skipTrivia(this.#text, this.#at + 1)
      const member: ValueOffsets = { key: at, value }
      this.#path.push(key)
      const before = members.get(key)
      if (before !== undefined) this.duplicates.push({ path: [...this.#path], first: before.key, second: at })
      members.set(key, member)
      this.value(member, levels - 1)
      this.#path.pop()
    }
    this.#at++
  }

  #list(offsets: ValueOffsets, levels: number): void {
    const members = (offsets.members = new Map<string | number, ValueOffsets>())
    for (let code = this.#enter(); code !== closeBracket && this.#at < this.#text.length; code = this.#separator()) {
      const element: ValueOffsets = { key: this.#at, value: this.#at }
      this.#path.push(members.size)
      members.set(members.size, element)
      this.value(element, levels - 1)
      this.#path.pop()
    }
    this.#at++
  }

  /** Skips an opening bracket or a comma, and returns the code of the next significant character. */
  #enter(): number {
    this.#at = skipTrivia(this.#text, this.#at + 1)
    return this.#text.charCodeAt(this.#at)
  }

  /** After a value, skips an optional comma and returns the code of the next significant character. */
  #separator(): number {
    this.#at = skipTrivia(this.#text, this.#at)
    return this.#text.charCodeAt(this.#at) === comma ? this.#enter() : this.#text.charCodeAt(this.#at)
  }

  #key(): string {
    const start = this.#at
    if (isQuote(this.#text.charCodeAt(start))) {
      this.#at = skipString(this.#text, start)
      const inner = this.#text.slice(start + 1, this.#at - 1)
      return inner.includes('\\') ? JSON5.parse<string>(this.#text.slice(start, this.#at)) : inner
    }
    this.#skipWord()
    const word = this.#text.slice(start, this.#at)
    return word.includes('\\')
      ? word.replace(/\\u([0-9a-f]{4})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
      : word
  }

  #skipWord(): void {
    const start = this.#at
    for (; this.#at < this.#text.length; this.#at++) {
      const code = this.#text.charCodeAt(this.#at)
      if (code === comma || code === 58 || code === 47 || code === closeBrace || code === closeBracket || isSpace(code))
        break
    }
    // Guards against an endless loop: a word is never empty in valid text.
    if (this.#at === start) this.#at++
  }

  #skipContainer(): void {
    let depth = 0
    for (; this.#at < this.#text.length; this.#at++) {
      const code = this.#text.charCodeAt(this.#at)
      if (code === openBrace || code === openBracket) depth++
      else if (code === closeBrace || code === closeBracket) {
        if (--depth === 0) break
      } else if (isQuote(code)) this.#at = skipString(this.#text, this.#at) - 1
      else if (code === 47) this.#at = Math.max(skipComment(this.#text, this.#at) - 1, this.#at)
    }
    this.#at++
  }
}
