import { builtins, shortCircuiting } from './builtins.js'
import { toBytes } from './bytes.js'
import { fail, quoted, suggest, TemplateError, type TemplateText } from './errors.js'
import { Execution, type ExecuteOptions, type Pausable } from './execution.js'
import { parse } from './parser.js'
import type { Functions } from './values.js'

export const maxSourceBytes = 1024 * 1024

export interface CompileOptions {
  /** Default, also if empty: `{{`. */
  readonly leftDelimiter?: string
  readonly rightDelimiter?: string
  /** Called for each function that the template names. Throws TemplateError to reject it. */
  readonly checkFunction?: (name: string) => void
}

export interface GoTemplate<Context> {
  /** Returns the output as a byte string. @throws TemplateError */
  execute(options: ExecuteOptions<Context>): Pausable<string>
}

/** Compiles a template. @throws TemplateError */
export type Compiler<Context> = (source: TemplateText, options?: CompileOptions) => GoTemplate<Context>

/** Returns a compiler for Go's text/template language, extended with the given functions. */
export function createCompiler<Context>(extensions: Functions<Context>): Compiler<Context> {
  const functions = { ...builtins, ...extensions }
  const names = new Set([...Object.keys(functions), ...shortCircuiting])
  return (source, { leftDelimiter = '', rightDelimiter = '', checkFunction } = {}) => {
    if (source.bytes.length > maxSourceBytes)
      throw new TemplateError(`the template is larger than ${maxSourceBytes} bytes`).locate(source, 0)
    const delimiters = { left: toBytes(leftDelimiter) || '{{', right: toBytes(rightDelimiter) || '}}' }
    const tree = parse(source, delimiters, name => {
      checkFunction?.(name)
      if (!names.has(name))
        fail(`unknown function ${quoted(name)}`, suggest(name, names) ?? 'a string needs quotes, and a field a dot')
    })
    return { execute: options => new Execution(source, tree, functions, options).run() }
  }
}
