import { MusterError } from '../errors.js'
import { parseBool } from '../text/parse-bool.js'
import { didYouMean } from '../text/hint.js'
import { nearest } from '../text/nearest.js'

/**
 * One command-line flag. Booleans take no value unless it follows `=`; all others take `=value` or the next argument.
 */
export interface FlagSpec {
  readonly name: string
  readonly aliases?: readonly string[]
  readonly type: 'string' | 'int' | 'bool'
  /** May be given more than once; otherwise the last value wins. */
  readonly repeatable?: boolean
  /** An empty value is an error. Set it if an unset shell variable would widen what the command acts on. */
  readonly rejectsEmpty?: true
  /** A second, different value is an error, because the command would ignore the target that the first one names. */
  readonly rejectsSecond?: true
  /** One line for `-h`. */
  readonly help: string
  /** Placeholder for the value in `-h`: `-node=NAME`. */
  readonly placeholder?: string
}

type FlagOptions = Pick<FlagSpec, 'aliases' | 'repeatable' | 'rejectsEmpty' | 'rejectsSecond'>

export const boolFlag = (name: string, help: string): FlagSpec => ({ name, type: 'bool', help })

export const intFlag = (name: string, help: string): FlagSpec => ({ name, type: 'int', help })

export function stringFlag(name: string, placeholder: string, help: string, options?: FlagOptions): FlagSpec {
  return { name, type: 'string', placeholder, help, ...options }
}

/** A flag that narrows a command to one target. */
export const selectorFlag = (name: string, placeholder: string, help: string): FlagSpec =>
  stringFlag(name, placeholder, help, { rejectsEmpty: true, rejectsSecond: true })

/** Flag values in order, by canonical name, and the positional arguments. */
export interface ParsedFlags {
  readonly values: ReadonlyMap<string, readonly string[]>
  readonly positional: readonly string[]
}

/**
 * Parses flags as Go does: one or two dashes, `=` or a space. Flags end at `--` or, unless `interspersed` is set, at
 * the first positional argument. A bare `-` is positional.
 * @throws MusterError USAGE naming the flag, its value and what is allowed
 */
export function parseFlags(specs: readonly FlagSpec[], argv: readonly string[], interspersed = false): ParsedFlags {
  const byName = new Map(specs.flatMap(spec => [spec.name, ...(spec.aliases ?? [])].map(name => [name, spec] as const)))
  const values = new Map<string, string[]>()
  const positional: string[] = []
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] ?? ''
    if (argument === '--') return { values, positional: [...positional, ...argv.slice(i + 1)] }
    if (!/^-{1,2}[^-]/.test(argument)) {
      if (!interspersed) return { values, positional: argv.slice(i) }
      positional.push(argument)
      continue
    }
    const { name, inline } = split(argument)
    const spec = byName.get(name)
    if (spec === undefined) throw unknownFlag(name, [...byName.keys()])
    let text = inline
    if (text === undefined) {
      if (spec.type === 'bool') text = 'true'
      else if (i + 1 < argv.length) text = argv[++i] ?? ''
      else
        throw new MusterError('USAGE', `flag needs an argument: -${name}`, {
          hint: `write -${name}=${spec.placeholder ?? 'VALUE'}`,
        })
    }
    values.set(spec.name, withValue(spec, values.get(spec.name) ?? [], validateValue(spec, text)))
  }
  return { values, positional }
}

/** The last value of a flag, or undefined when it was not given. */
export const flagValue = (flags: ParsedFlags, name: string): string | undefined => flags.values.get(name)?.at(-1)

export const flagIsSet = (flags: ParsedFlags, name: string): boolean => flagValue(flags, name) === 'true'

function withValue(spec: FlagSpec, previous: readonly string[], value: string): string[] {
  if (spec.repeatable === true) return [...previous, value]
  if (spec.rejectsSecond === true && previous.some(one => one !== '' && one !== value))
    throw new MusterError('USAGE', `-${spec.name} is given twice, with different values`, {
      hint: 'run the command once for each value',
    })
  return [value]
}

function validateValue(spec: FlagSpec, text: string): string {
  if (spec.rejectsEmpty === true && text === '')
    throw new MusterError('USAGE', `-${spec.name} is empty`, {
      hint: `write -${spec.name}=${spec.placeholder ?? 'VALUE'} (a shell variable may be unset), or leave the flag out to get its default`,
    })
  if (spec.type === 'bool') {
    const value = parseBool(text)
    if (value !== undefined) return String(value)
    throw new MusterError('USAGE', `invalid boolean value "${text}" for -${spec.name}`, {
      hint: 'true and false are allowed',
    })
  }
  if (spec.type === 'int' && !/^[+-]?\d+$/.test(text)) {
    throw new MusterError('USAGE', `invalid value "${text}" for flag -${spec.name}`, {
      hint: 'a whole number is allowed',
    })
  }
  return text
}

function split(argument: string): { name: string; inline: string | undefined } {
  const body = argument.replace(/^--?/, '')
  const equals = body.indexOf('=')
  return equals < 0
    ? { name: body, inline: undefined }
    : { name: body.slice(0, equals), inline: body.slice(equals + 1) }
}

function unknownFlag(name: string, known: readonly string[]): MusterError {
  const near = nearest(name, known)
  return new MusterError(
    'USAGE',
    `flag provided but not defined: -${name}`,
    near === undefined ? {} : { hint: didYouMean(`-${near}`) },
  )
}
