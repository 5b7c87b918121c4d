import type { Budget } from './budget.js'
import type { Iteration } from './errors.js'

/**
 * A Go value. Strings are byte strings (see bytes.ts) and numbers are float64. `null` is a nil interface inside a map
 * or list. `undefined` is the absence of a value, which unlike nil has any field.
 */
export type Value = undefined | null | boolean | number | string | Int | List | Dict | Struct

/** What a function can use besides its arguments. */
export interface FunctionCall<Context = unknown> {
  readonly budget: Budget
  readonly context: Context
  /** Returns the output of a template that was declared with `define`. */
  readonly include: (name: string, dot: Value) => string
  /** The current iterations of the enclosing ranges, outermost first. */
  readonly iterations: readonly Iteration[]
}

/** @throws TemplateError */
export type TemplateFunction<Context = unknown> = (call: FunctionCall<Context>, args: readonly Value[]) => Value

export type Functions<Context = unknown> = Readonly<Record<string, TemplateFunction<Context>>>

export class Int {
  constructor(
    readonly value: bigint,
    readonly type = 'int',
    /** The result of the type's String method, if it has one. */
    readonly text?: string,
  ) {}

  get isUnsigned(): boolean {
    return this.type.startsWith('uint')
  }
}

export const int = (value: number | bigint, type?: string): Int => new Int(BigInt(value), type)

export class List {
  readonly items: readonly Value[]
  /** A nil slice is empty, but `null` in JSON. */
  readonly isNil: boolean

  constructor(
    items: readonly Value[] | null,
    readonly type = '[]interface {}',
    readonly methods?: Functions,
  ) {
    this.items = items ?? []
    this.isNil = items === null
  }
}

/** Integer keys are bigints, so that a Map compares them by value. */
export type Key = string | bigint | number | boolean | null

export class Dict {
  readonly entries: Map<Key, Value>
  /** A nil map is empty, but `null` in JSON. */
  readonly isNil: boolean

  constructor(
    entries: Iterable<readonly [Key, Value]> | null,
    readonly type = 'map[string]interface {}',
    /** The value of a missing key. */
    readonly zero: Value = null,
  ) {
    this.entries = new Map(entries)
    this.isNil = entries === null
  }

  /** The entries in the order in which Go iterates and prints them. */
  sorted(budget: Budget): readonly (readonly [Value, Value])[] {
    const { size } = this.entries
    budget.spend(size * Math.ceil(Math.log2(size + 1)))
    const keys = [...this.entries.keys()]
    for (const key of keys) if (typeof key === 'string') budget.spendBytes(key.length)
    return keys.sort(compareKeys).map(key => [typeof key === 'bigint' ? new Int(key) : key, this.entries.get(key)])
  }
}

function compareKeys(a: Key, b: Key): number {
  if (typeof a !== typeof b) return typeof a < typeof b ? -1 : 1
  return a === null || b === null || a === b ? 0 : a < b ? -1 : 1
}

export type StructFields = Readonly<Record<string, Value>>

/** A struct, or a pointer to one if its type starts with `*`. A nil pointer has no fields. */
export class Struct {
  constructor(
    readonly type: string,
    readonly fields: StructFields | null,
    readonly traits: {
      readonly methods?: Functions
      /** The type's String method. */
      readonly text?: () => string
      /** Returns the fields for JSON, if they differ. */
      readonly json?: (fields: StructFields) => StructFields
    } = noTraits,
  ) {}
}

const noTraits = {}

export const isNil = (value: Value): value is null | undefined => value === undefined || value === null

/** Returns the name of a value's Go type, as `%T` prints it. */
export function typeOf(value: Value): string {
  if (isNil(value)) return '<nil>'
  if (typeof value === 'object') return value.type
  return typeof value === 'number' ? 'float64' : typeof value === 'boolean' ? 'bool' : 'string'
}

/** Whether `if` considers a value true. */
export function isTrue(value: Value): boolean {
  if (value instanceof Int) return value.value !== 0n
  if (value instanceof List) return value.items.length > 0
  if (value instanceof Dict) return value.entries.size > 0
  if (value instanceof Struct) return value.fields !== null
  return typeof value === 'number' ? value !== 0 : Boolean(value)
}
