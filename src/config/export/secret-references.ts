import { isObject, isString, type Fields } from '../../lib/data/plain-data.js'
import { maskMessage, type SecretMask } from '../../lib/text/secret-values.js'
import { replaceSpans, type Span } from '../../lib/text/spans.js'
import type { Path } from '../read/keys.js'
import { findSecrets, type StringContext } from './find-secrets.js'

/** Doubles each `$` that expansion would otherwise read together with the next character. */
const escaped = (text: string): string => text.replace(/\$(?=[${])/g, () => '$$')

/** How many earlier arguments are searched for the program or the flag that makes an argument a secret. */
const maxPreceding = 32

function mapStrings(service: Fields, convert: (text: string, context: StringContext) => string): unknown {
  const serviceId = String(service.id)
  const visit = (item: unknown, path: Path, preceding: readonly string[] = []): unknown => {
    if (Array.isArray(item))
      return item.map((one, at) =>
        visit(one, [...path, at], item.slice(Math.max(at - maxPreceding, 0), at).filter(isString)),
      )
    if (isObject(item))
      return Object.fromEntries(Object.entries(item).map(([key, one]) => [key, visit(one, [...path, key])]))
    return typeof item === 'string' ? convert(item, { path, preceding, serviceId }) : item
  }
  return visit(service, [])
}

const secretSpans = (text: string, context: StringContext, known: SecretMask): readonly Span[] =>
  maskMessage(text, known) === text ? findSecrets(text, context) : [[0, text.length]]

/** Writes `<hidden>` wherever an export would write a reference. */
export const maskedService = (service: Fields, known: SecretMask): unknown =>
  mapStrings(service, (text, context) => replaceSpans(text, secretSpans(text, context, known), '<hidden>'))

/** Rewrites services for `-config-expand-env`: replaces secrets with references, and escapes the other text. */
export class SecretReferences {
  readonly #variables = new Set<string>()
  /** By the name without a number, so that many secrets in one field do not take quadratic time. */
  readonly #lastNumbers = new Map<string, number>()
  /** Many services share one token. Other secrets get a variable each, so that equal ones cannot be recognized. */
  readonly #variableOfToken = new Map<string, string>()
  readonly #known: SecretMask

  /** @param known a string that contains one of these secrets is replaced as a whole */
  constructor(known: SecretMask) {
    this.#known = known
  }

  get variables(): readonly string[] {
    return [...this.#variables]
  }

  rewrite(service: Fields): unknown {
    return mapStrings(service, (text, context) => this.#rewriteString(text, context))
  }

  #rewriteString(text: string, context: StringContext): string {
    let result = ''
    let done = 0
    for (const [start, end] of secretSpans(text, context, this.#known)) {
      // The reference's own `$` decides whether a `$` before it needs escaping.
      result += `${escaped(`${text.slice(done, start)}$`)}{${this.#variableFor(text.slice(start, end), context)}}`
      done = end
    }
    return result + escaped(text.slice(done))
  }

  #variableFor(secret: string, { path, serviceId }: StringContext): string {
    const isToken = path.at(-1) === 'token' && path[0] !== 'meta'
    const shared = isToken ? this.#variableOfToken.get(secret) : undefined
    if (shared !== undefined) return shared
    // Without the prefix, the service "vault" would use a VAULT_TOKEN that is meant for something else.
    const base = `SECRET_${serviceId}_${path.findLast(isString) ?? ''}`.replace(/\W+/g, '_').toUpperCase()
    let name = base
    let number = this.#lastNumbers.get(base) ?? 1
    while (this.#variables.has(name)) name = `${base}_${++number}`
    this.#lastNumbers.set(base, number)
    this.#variables.add(name)
    if (isToken) this.#variableOfToken.set(secret, name)
    return name
  }
}
