import { fail } from './errors.js'
import { Dict, Int, List, typeOf, type FunctionCall, type TemplateFunction, type Value } from './values.js'

/** Converts an argument. @throws TemplateError if it has another type */
export type Parameter<Type> = (value: Value) => Type

type ParameterList<Types extends readonly unknown[]> = { readonly [Index in keyof Types]: Parameter<Types[Index]> }

const pipeHint = 'a piped value is the last argument'

export const wrongType = (expected: string, found: Value): never => fail(`expected ${expected}, found ${typeOf(found)}`)

export const anyValue: Parameter<Value> = value => value
export const aString: Parameter<string> = value => (typeof value === 'string' ? value : wrongType('a string', value))
export const aBool: Parameter<boolean> = value => (typeof value === 'boolean' ? value : wrongType('a bool', value))
export const aList: Parameter<List> = value => (value instanceof List ? value : wrongType('a list', value))
export const aMap: Parameter<Dict> = value => (value instanceof Dict ? value : wrongType('a map', value))
export const anInt: Parameter<number> = value =>
  value instanceof Int ? Number(value.value) : wrongType('an integer', value)

/** Declares a function with a fixed number of arguments. */
export function fixed<Types extends readonly unknown[], Context = unknown>(
  parameters: ParameterList<[...Types]>,
  body: (call: FunctionCall<Context>, ...args: Types) => Value,
): TemplateFunction<Context> {
  return (call, args) => {
    checkCount(args.length, parameters.length, parameters.length)
    return body(call, ...(parameters.map((convert, i) => convert(args[i])) as readonly unknown[] as Types))
  }
}

/** Declares a function with `min` to `max` arguments of one type. */
export function variadic<Type, Context = unknown>(
  parameter: Parameter<Type>,
  [min, max = Infinity]: readonly [min: number, max?: number],
  body: (call: FunctionCall<Context>, args: readonly Type[]) => Value,
): TemplateFunction<Context> {
  return (call, args) => {
    checkCount(args.length, min, max)
    return body(call, args.map(parameter))
  }
}

export function checkCount(found: number, min: number, max: number): void {
  if (found >= min && found <= max) return
  const expected = min === max ? `${min}` : max === Infinity ? `at least ${min}` : `${min} to ${max}`
  fail(`expected ${expected} argument${expected.endsWith('1') ? '' : 's'}, found ${found}`, pipeHint)
}
