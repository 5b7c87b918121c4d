// Patterns for t.match, in which a literal [] matches any array and a literal {} matches any object.

/** Matches only an array without elements. */
export class EmptyArray {
  static [Symbol.hasInstance](value: unknown): boolean {
    return Array.isArray(value) && value.length === 0
  }
}

/** Matches only a plain object without properties. */
export class EmptyObject {
  static [Symbol.hasInstance](value: unknown): boolean {
    return Object.prototype.toString.call(value) === '[object Object]' && Object.keys(value as object).length === 0
  }
}
