import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { fileAndLine, type DeclaredTemplate, type Diagnostic, type TemplateDefinition } from '../../config/index.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import {
  createCompiler,
  fail,
  maxSourceBytes,
  TemplateError,
  toBytes,
  type GoTemplate,
} from '../../lib/go-template/index.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { readBytes } from './file-poller.js'
import { keyFunctions } from './functions/catalog.js'
import type { RenderContext } from './functions/context.js'
import { templateFunctions, unsupportedFunctions } from './functions/index.js'

export interface Compiled {
  /** The template's text, as a byte string. */
  readonly bytes: string
  readonly template: GoTemplate<RenderContext>
  /** Whether any branch reads the KV store, even one that no render has taken yet. */
  readonly readsKeys: boolean
}

const compile = createCompiler(templateFunctions)

export const originOf = ({ origin }: DeclaredTemplate): string => fileAndLine(origin)

const matchesGlob = (name: string, glob: string): boolean =>
  new RegExp(`^${glob.replace(/[^\w*]/g, '\\W').replace(/\*+/g, '.*')}$`).test(name)

/** Reads and compiles a template. Returns `previous` if its text is the same. */
export function compileTemplate({ definition }: DeclaredTemplate, previous?: Compiled): Compiled | TemplateError {
  const { source, contents } = definition
  let bytes: string
  try {
    bytes = source === '' ? toBytes(contents) : readBytes(source, maxSourceBytes)
    // Windows PowerShell writes UTF-16, in which no action would be recognized.
    const buffer = Buffer.from(bytes, 'latin1')
    if (getBOMEncoding(buffer)?.startsWith('utf-16') === true) bytes = toBytes(decodeText(buffer, source))
  } catch (error) {
    return Object.assign(new TemplateError(`cannot read the source: ${errorMessage(error)}`), { cause: error })
  }
  return bytes === previous?.bytes ? previous : compileBytes(definition, bytes)
}

/** Compiles a byte string with the settings of a template. */
export function compileBytes(definition: TemplateDefinition, bytes: string): Compiled | TemplateError {
  const { source, leftDelimiter, rightDelimiter, functionDenylist } = definition
  // An interrupted write leaves an empty file, which must not empty the destination.
  if (bytes === '') return new TemplateError(`the source ${source} is empty`, 'write {{ "" }} for an empty destination')
  let readsKeys = false
  const checkFunction = (name: string): void => {
    readsKeys ||= Object.hasOwn(keyFunctions, name)
    if (functionDenylist.some(glob => matchesGlob(name, glob))) fail(`the function ${name} is in function_denylist`)
    if (unsupportedFunctions.test(name))
      fail(
        `muster does not have the function ${name}`,
        'render this template with consul-template, which works with muster',
      )
  }
  try {
    const template = compile(
      { name: source === '' ? 'contents' : source, bytes },
      { leftDelimiter, rightDelimiter, checkFunction },
    )
    return { bytes, template, readsKeys }
  } catch (error) {
    if (error instanceof TemplateError) return error
    throw error
  }
}

/** Parses a file that no template names. One with functions of consul-template is left to that program. */
export function syntaxDiagnostics(name: string, content: Buffer): readonly Diagnostic[] {
  const foreign: string[] = []
  const checkFunction = (called: string): void => {
    if (unsupportedFunctions.test(called)) foreign.push(called)
  }
  try {
    compile({ name, bytes: content.toString('latin1') }, { leftDelimiter: '', rightDelimiter: '', checkFunction })
    return []
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error
    const { at = { file: name, line: 1, column: 1 }, message, hint } = error
    return foreign.length > 0 ? [] : [{ severity: 'error', code: 'bad-template', at, message, ...(hint && { hint }) }]
  }
}

/** Compiles a template for `validate` and `plan`. A missing source is left out, since loading the files reports it. */
export function templateDiagnostics(declared: DeclaredTemplate): readonly Diagnostic[] {
  const error = compileTemplate(declared)
  if (!(error instanceof TemplateError) || errorCode(error.cause) === 'ENOENT') return []
  const base = {
    severity: 'error',
    code: 'bad-template',
    ...(error.hint !== undefined && { hint: error.hint }),
  } as const
  const { at, message } = error
  if (at === undefined) return [{ ...base, at: declared.origin, message }]
  if (declared.definition.source !== '') return [{ ...base, at, message }]
  return [{ ...base, at: declared.origin, message: `${message}, at ${at.line}:${at.column} of "contents"` }]
}
