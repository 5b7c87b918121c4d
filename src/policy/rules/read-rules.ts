import { MusterError } from '../../lib/errors.js'
import { SyntaxProblemError } from '../../lib/syntax/syntax-problem.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { parseHclItems, type HclItem, type HclValue } from '../../lib/hcl/parser.js'
import type { Level, Rule } from './types.js'
import { legacyKeywords, ruleKeywords, type RuleKeyword } from './keywords.js'

/** Rules are stored in a single write, and every store accepts this size. */
const maxRulesBytes = 512 * 1024

/**
 * Parses HCL or JSON rules. Returns one unmerged rule per statement, in the order that Consul validates them. Unknown
 * keywords are ignored, including inside blocks.
 * @param language `legacy` for legacy token rules, where every name is a prefix
 * @throws MusterError ACL_RULES_INVALID, with Consul's message where clients depend on it
 */
export function readRules(text: string, language: 'current' | 'legacy' = 'current'): readonly Rule[] {
  const size = Buffer.byteLength(text)
  if (size > maxRulesBytes)
    throw parseError(
      `the rules are ${size} bytes long, at most ${maxRulesBytes} are allowed`,
      'split the rules into several policies',
    )
  return read(text, language, 'reject')
}

/**
 * Reads rules that are already stored, which Consul may have accepted: there is no size limit, and of a repeated
 * attribute the last value counts.
 * @throws MusterError ACL_RULES_INVALID
 */
export const readStoredRules = (text: string, language: 'current' | 'legacy' = 'current'): readonly Rule[] =>
  read(text, language, 'last')

/** What to do with an attribute that is written twice. */
type Repeats = 'reject' | 'last'

function read(text: string, language: 'current' | 'legacy', repeats: Repeats): readonly Rule[] {
  const reader = new RuleReader(new LineMap(text), repeats)
  const items = reader.items(text)
  return (language === 'legacy' ? legacyKeywords : ruleKeywords).flatMap(word => reader.rules(items, word))
}

class RuleReader {
  readonly #lines: LineMap
  readonly #repeats: Repeats

  constructor(lines: LineMap, repeats: Repeats) {
    this.#repeats = repeats
    this.#lines = lines
  }

  items(text: string): readonly HclItem[] {
    try {
      return parseHclItems(text, this.#lines)
    } catch (error) {
      if (!(error instanceof SyntaxProblemError)) throw error
      const { at, message, hint } = error.problem
      throw parseError(`At ${this.#lines.label(at)}: ${message}`, hint)
    }
  }

  rules(items: readonly HclItem[], word: RuleKeyword): readonly Rule[] {
    const written = items.filter(({ key }) => key.text.toLowerCase() === word.word)
    if (word.match !== 'whole') return written.flatMap(item => this.#named(item, word))
    const item = this.#single(written)
    const level = item === undefined ? undefined : this.#level(item.value, word.word, false)
    return level === undefined ? [] : [{ match: 'whole', resource: word.resource, level }]
  }

  #named(item: HclItem, word: Extract<RuleKeyword, { match: 'exact' | 'prefix' }>): readonly Rule[] {
    return blocksOf(item, this.#reject).map(({ name, at, fields }): Rule => {
      const where = ` of ${word.word} ${JSON.stringify(name)}`
      const policy = this.#field(fields, 'policy')
      const level = policy === undefined ? undefined : this.#level(policy, word.word, word.resource === 'key', where)
      if (level === undefined) throw invalid(`${word.word} policy`, '', this.#lines.label(at), word.resource === 'key')
      const written = word.resource === 'service' ? this.#field(fields, 'intentions') : undefined
      const intentions =
        written === undefined ? undefined : this.#level(written, `${word.word} intentions`, false, where)
      return {
        match: word.match,
        resource: word.resource,
        name,
        level,
        ...(intentions !== undefined && { intentions }),
      }
    })
  }

  #field(fields: readonly HclItem[], name: string): HclValue | undefined {
    return this.#single(fields.filter(({ key }) => key.text.toLowerCase() === name))?.value
  }

  #single(items: readonly HclItem[]): HclItem | undefined {
    if (this.#repeats === 'last') return items.at(-1)
    const [first, second] = items
    if (first !== undefined && second !== undefined)
      this.#reject({ at: second.key.at, problem: `${first.key.text} is written twice` })
    return first
  }

  /** Returns undefined for an empty string or JSON null. */
  #level(value: HclValue, what: string, mayList: boolean, where = ''): Level | undefined {
    if (value.type === 'null') return undefined
    if (value.type !== 'string' && value.type !== 'number')
      return this.#reject({ at: value.at, problem: `the policy${where} is not a string` })
    const word = String(value.value).toLowerCase()
    if (word === '') return undefined
    if (word === 'deny' || word === 'read' || word === 'write' || (mayList && word === 'list')) return word
    throw invalid(`${what} policy`, String(value.value), this.#lines.label(value.at), mayList)
  }

  readonly #reject = ({ at, problem }: BlockError): never => {
    throw parseError(`At ${this.#lines.label(at)}: ${problem}`, 'write e.g. key_prefix "a/" { policy = "read" }')
  }
}

const parseError = (problem: string, hint?: string): MusterError =>
  new MusterError('ACL_RULES_INVALID', `Failed to parse ACL rules: ${problem}`, { hint })

const invalid = (what: string, found: string, location: string, mayList: boolean): MusterError =>
  new MusterError('ACL_RULES_INVALID', `Invalid ${what}: ${JSON.stringify(found)}`, {
    hint: `at ${location}: write one of "read",${mayList ? ' "list",' : ''} "write" and "deny"`,
  })

/** A named rule block: `key "a" { ... }` or its JSON equivalent. */
interface Block {
  readonly name: string
  readonly at: number
  readonly fields: readonly HclItem[]
}

interface BlockError {
  readonly at: number
  readonly problem: string
}

/**
 * Returns the blocks in an item. Names are labels in HCL and keys in JSON: `"key": {"a": {...}}`, or a list of such
 * objects.
 * @throws via `reject` if the item has any other form
 */
function blocksOf(item: HclItem, reject: (error: BlockError) => never): readonly Block[] {
  const [label, extra] = item.labels
  if (extra !== undefined) return reject({ at: extra.at, problem: `${item.key.text} takes one name` })
  if (label === undefined) return namedBelow(item.key.text, item.value, reject)
  return [{ name: label.text, at: label.at, fields: fieldsOf(item.key.text, item.value, reject) }]
}

function namedBelow(word: string, value: HclValue, reject: (error: BlockError) => never): readonly Block[] {
  if (value.type === 'null') return []
  if (value.type === 'list') return value.elements.flatMap(element => namedBelow(word, element, reject))
  if (value.type !== 'object') return reject({ at: value.at, problem: `${word} takes a name and a block` })
  return value.items.flatMap(inner => {
    if (inner.labels.length > 0) return reject({ at: inner.key.at, problem: `${word} takes one name` })
    const bodies = inner.value.type === 'list' ? inner.value.elements : [inner.value]
    return bodies.map((body): Block => ({
      name: inner.key.text,
      at: inner.key.at,
      fields: fieldsOf(word, body, reject),
    }))
  })
}

function fieldsOf(word: string, value: HclValue, reject: (error: BlockError) => never): readonly HclItem[] {
  return value.type === 'object' ? value.items : reject({ at: value.at, problem: `${word} takes a block` })
}
