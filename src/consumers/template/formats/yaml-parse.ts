import type { CST } from 'yaml'
import { loadYaml } from '../../../lib/lazy-packages.js'
import {
  Dict,
  fail,
  Int,
  List,
  parseFloat64,
  TemplateError,
  toBytes,
  toText,
  type Budget,
  type Key,
  type Value,
} from '../../../lib/go-template/index.js'
import { indentContinuations } from './yaml-continuations.js'

const spellings = (words: string, value: Key) => words.split(' ').map(word => [word, value] as const)

const constants = new Map<string, Key>([
  ...spellings('y Y yes Yes YES true True TRUE on On ON', true),
  ...spellings('n N no No NO false False FALSE off Off OFF', false),
  ...spellings(' ~ null Null NULL', null),
  ...spellings('.nan .NaN .NAN', NaN),
  ...spellings('.inf .Inf .INF +.inf +.Inf +.INF', Infinity),
  ...spellings('-.inf -.Inf -.INF', -Infinity),
])

/** Returns the value of an unquoted scalar by the rules of Go's yaml.v2, which lie between YAML 1.1 and 1.2. */
export function resolvePlain(text: string): Key {
  if (constants.has(text)) return constants.get(text) ?? null
  if (!/^[-+.\d][\w.+-]{0,400}$/.test(text)) return text
  const plain = text.replaceAll('_', '')
  const [, sign, digits] = /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i.exec(plain) ?? []
  const value = digits === undefined ? undefined : BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n)
  if (value !== undefined && value >= -(2n ** 63n) && value < 2n ** 64n) return value
  return /x/i.test(plain) ? text : (parseFloat64(plain) ?? text)
}

/** Resolving an alias takes time in proportion to their number. */
const maxAliases = 1000

/** The library recurses into nested values, and a stack overflow inside a regular expression aborts the process. */
const maxNesting = 100

function* tokensOf(text: string): Iterable<CST.Token> {
  const { Lexer, Parser } = loadYaml()
  const parser = new Parser()
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme)
    if (parser.stack.length > maxNesting) throw new RangeError('nested too deeply')
  }
  yield* parser.end()
}

function parseFirstDocument(text: string): unknown {
  const { Composer, isNode, visit } = loadYaml()
  const [document] = new Composer({ schema: 'failsafe', merge: true, uniqueKeys: false }).compose(tokensOf(text))
  if (document === undefined) return null
  const [error] = document.errors
  if (error !== undefined) throw error
  let aliases = 0
  visit(document, {
    Alias: (_, { source }, ancestors) => {
      if (ancestors.some(node => isNode(node) && node.anchor === source)) throw new RangeError('circular alias')
      if (++aliases > maxAliases) throw new RangeError('too many aliases')
    },
    Scalar: (_, node) => {
      const isTyped = node.tag === undefined ? node.type === 'PLAIN' : /:(?:int|float|bool|null)$/.test(node.tag)
      if (isTyped && typeof node.value === 'string') node.value = resolvePlain(node.value)
    },
  })
  return document.toJS({ mapAsMap: true, maxAliasCount: maxAliases })
}

function parseLeniently(text: string, budget: Budget): unknown {
  try {
    return parseFirstDocument(text)
  } catch (error) {
    if (!(error instanceof loadYaml().YAMLError)) throw error
  }
  const indented = indentContinuations(text, budget)
  budget.spend(15 * indented.length)
  return parseFirstDocument(indented)
}

/** Parses the first document. '' is an empty map. */
export function parseYaml(bytes: string, budget: Budget): Value {
  if (bytes === '') return new Dict([])
  budget.spend(15 * bytes.length)
  const scalar = (item: unknown): Key => {
    if (typeof item === 'string' || item instanceof Buffer) budget.spendBytes(item.length)
    if (item instanceof Buffer) return item.toString('latin1')
    if (item instanceof Date) return item.toISOString()
    if (typeof item === 'bigint' || typeof item === 'number' || typeof item === 'boolean' || item === null) return item
    return typeof item === 'string' ? toBytes(item) : fail('a YAML key must be a scalar')
  }
  const convert = (item: unknown): Value => {
    budget.spend(2)
    if (Array.isArray(item)) return budget.nested(() => new List(item.map(convert)))
    if (!(item instanceof Map)) {
      const value = scalar(item)
      return typeof value === 'bigint' ? new Int(value) : value
    }
    const entries = budget.nested(() => [...item].map(([key, value]) => [scalar(key), convert(value)] as const))
    return new Dict(entries, 'map[interface {}]interface {}')
  }
  // A package that cannot be loaded must not be reported as an invalid value.
  loadYaml()
  let parsed: unknown
  try {
    parsed = parseLeniently(toText(bytes), budget)
  } catch (error) {
    if (error instanceof TemplateError) throw error
    // The library's messages quote the value.
    return fail('the value is not valid YAML, or has too many aliases or levels')
  }
  return convert(parsed)
}
