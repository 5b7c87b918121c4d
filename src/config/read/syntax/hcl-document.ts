import type { SyntaxProblem } from '../../../lib/syntax/syntax-problem.js'
import { LineMap, type LineColumn } from '../../../lib/syntax/line-map.js'
import type { HclItem, HclValue } from '../../../lib/hcl/parser.js'
import { diagnoseAll, dotted, duplicateKey, protoKeyError, protoKey } from './syntax-diagnostics.js'
import { parseHcl } from './hcl-file.js'
import { findOffsets, type ValueOffsets } from './value-offsets.js'
import type { Document, ListKeys, ParseResult } from './types.js'

/**
 * Parses HCL into the structure of the equivalent JSON: repeated blocks become lists, and labels become nested objects.
 */
export function parseHclDocument(file: string, text: string, listKeys: ListKeys = defaultListKeys): ParseResult {
  const parsed = parseHcl(file, text)
  if (!parsed.ok) return parsed
  const lines = new LineMap(text)
  const builder = new Builder(lines, listKeys)
  const root: ValueOffsets = { key: 0, value: 0 }
  const value = builder.object(parsed.file.items, [], root)
  return {
    ok: true,
    document: new HclDocument(value, root, lines),
    diagnostics: diagnoseAll(file, lines, builder.problems),
  }
}

/** Sufficient for service, check and watch files; agent settings need the schema. */
const defaultListKeys: ListKeys = path => {
  const key = String(path.at(-1))
  return /^(?:services|checks|watches)$/i.test(key) ? 'list' : /^(?:service|check)$/i.test(key) ? 'object' : 'unknown'
}

class HclDocument implements Document {
  readonly value: Readonly<Record<string, unknown>>
  readonly #root: ValueOffsets
  readonly #lines: LineMap

  constructor(value: Readonly<Record<string, unknown>>, root: ValueOffsets, lines: LineMap) {
    this.value = value
    this.#root = root
    this.#lines = lines
  }

  locate(path: readonly (string | number)[], pointsAt: 'key' | 'value' = 'value'): LineColumn {
    return this.#lines.position(findOffsets(this.#root, path)[pointsAt])
  }
}

type Path = readonly (string | number)[]

/** An object under construction. */
interface Scope {
  readonly value: Record<string, unknown>
  readonly path: Path
  readonly members: Map<string | number, ValueOffsets>
  /** The first item for each key. */
  readonly written: Map<string, HclItem>
  /** The objects created by labels. */
  readonly labelled: Map<string, Scope>
}

class Builder {
  readonly problems: SyntaxProblem[] = []
  readonly #lines: LineMap
  readonly #listKeys: ListKeys

  constructor(lines: LineMap, listKeys: ListKeys) {
    this.#lines = lines
    this.#listKeys = listKeys
  }

  /** Builds an object from the items of one block and records their positions in `offsets`. */
  object(items: readonly HclItem[], path: Path, offsets: ValueOffsets): Record<string, unknown> {
    const scope = newScope({}, path, offsets)
    for (const item of items) this.#put(scope, item)
    return scope.value
  }

  #put(scope: Scope, item: HclItem): void {
    const bad = [item.key, ...item.labels].find(key => key.text === protoKey)
    if (bad !== undefined) {
      this.problems.push(protoKeyError([...scope.path, protoKey], bad.at))
      return
    }
    const { text } = item.key
    const before = scope.written.get(text)
    if (item.labels.length > 0) this.#putLabelled(scope, item)
    else if (before === undefined) this.#putFirst(scope, item)
    else this.#putRepeated(scope, item, before)
    scope.written.set(text, before ?? item)
  }

  #putFirst(scope: Scope, item: HclItem): void {
    const path = [...scope.path, item.key.text]
    const list = item.value.type === 'object' && this.#listKeys(path) === 'list'
    const offsets: ValueOffsets = { key: item.key.at, value: item.value.at }
    scope.members.set(item.key.text, offsets)
    if (!list) {
      scope.value[item.key.text] = this.#value(item.value, path, offsets)
      return
    }
    const element: ValueOffsets = { key: item.key.at, value: item.value.at }
    offsets.members = new Map([[0, element]])
    scope.value[item.key.text] = [this.#value(item.value, [...path, 0], element)]
  }

  /** A repeated block is appended to a list; any other repeated key is an error. */
  #putRepeated(scope: Scope, item: HclItem, before: HclItem): void {
    const { text, at } = item.key
    const path = [...scope.path, text]
    const kind = this.#listKeys(path)
    if (item.assigned || before.assigned || before.labels.length > 0 || kind === 'object') {
      const hint =
        !item.assigned && kind === 'object'
          ? repeatedBlockHint(text, this.#listKeys([...scope.path, `${text}s`]) === 'list')
          : undefined
      this.problems.push(duplicateKey(this.#lines, path, before.key.at, at, hint))
      return
    }
    const existing = scope.value[text]
    const offsets = scope.members.get(text)
    if (offsets === undefined) return
    if (!Array.isArray(existing)) {
      const first: ValueOffsets = {
        key: offsets.key,
        value: offsets.value,
        ...(offsets.members === undefined ? {} : { members: offsets.members }),
      }
      offsets.members = new Map([[0, first]])
      scope.value[text] = [existing]
    }
    const list = scope.value[text] as unknown[]
    const element: ValueOffsets = { key: at, value: item.value.at }
    offsets.members?.set(list.length, element)
    list.push(this.#value(item.value, [...path, list.length], element))
  }

  /** `key "a" "b" { ... }` is `{key: {a: {b: {...}}}}`; blocks that share their first labels share those objects. */
  #putLabelled(scope: Scope, item: HclItem): void {
    const path = [...scope.path, item.key.text]
    if (this.#listKeys(path) === 'list') {
      const label = item.labels[0]
      const message = `"${item.key.text}" takes no label, found "${label?.text ?? ''}"`
      this.problems.push({
        code: 'unexpected-label',
        at: label?.at ?? item.key.at,
        key: dotted(path),
        message,
        hint: /^(?:watches|templates?|kv)$/i.test(item.key.text)
          ? 'remove the label'
          : 'move the label into the block, as its "name"',
      })
      return
    }
    const inner = this.#labelScope(scope, item)
    if (inner === undefined) return
    const [first, ...rest] = item.labels
    if (first !== undefined) this.#put(inner, { ...item, key: first, labels: rest })
  }

  #labelScope(scope: Scope, item: HclItem): Scope | undefined {
    const { text, at } = item.key
    const existing = scope.labelled.get(text)
    if (existing !== undefined) return existing
    const before = scope.written.get(text)
    const path = [...scope.path, text]
    if (before !== undefined) {
      this.problems.push(duplicateKey(this.#lines, path, before.key.at, at))
      return undefined
    }
    const offsets: ValueOffsets = { key: at, value: item.labels[0]?.at ?? at }
    const inner = newScope({}, path, offsets)
    scope.value[text] = inner.value
    scope.members.set(text, offsets)
    scope.labelled.set(text, inner)
    return inner
  }

  #value(value: HclValue, path: Path, offsets: ValueOffsets): unknown {
    if (value.type === 'object') return this.object(value.items, path, offsets)
    if (value.type !== 'list') return value.value
    const members = (offsets.members = new Map<string | number, ValueOffsets>())
    return value.elements.map((element, index) => {
      const here: ValueOffsets = { key: element.at, value: element.at }
      members.set(index, here)
      return this.#value(element, [...path, index], here)
    })
  }
}

function newScope(value: Record<string, unknown>, path: Path, offsets: ValueOffsets): Scope {
  const members = (offsets.members = new Map<string | number, ValueOffsets>())
  return { value, path, members, written: new Map(), labelled: new Map() }
}

const repeatedBlockHint = (key: string, hasList: boolean): string =>
  hasList ? `write ${key.toLowerCase()}s { ... } for each of them` : 'put their attributes into one block'
