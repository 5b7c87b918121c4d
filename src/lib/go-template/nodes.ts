import type { Value } from './values.js'

/* The syntax tree. `at` is a byte offset in the source. Variables are resolved to slots; `$` is slot 0. */

export type Term =
  | { readonly kind: 'constant'; readonly value: Value }
  | { readonly kind: 'dot' }
  | { readonly kind: 'variable'; readonly slot: number }
  | { readonly kind: 'function'; readonly name: string }
  | { readonly kind: 'pipeline'; readonly pipeline: Pipeline }

/** A term and the fields that follow it, such as `$web.Weights.Passing`. */
export interface Operand {
  readonly at: number
  readonly term: Term
  readonly fields: readonly string[]
}

export interface PipelineCommand {
  readonly head: Operand
  readonly args: readonly Operand[]
}

export interface Pipeline {
  readonly at: number
  /** The variables that receive the result. */
  readonly slots: readonly number[]
  readonly commands: readonly PipelineCommand[]
}

/** An `if` or `with`, or one of the `else if` or `else with` that follow it. */
export interface Branch {
  readonly setsDot: boolean
  readonly pipeline: Pipeline
  readonly body: TemplateBody
}

export type TemplateNode = { readonly at: number } & (
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'action'; readonly pipeline: Pipeline; readonly end: number }
  | { readonly kind: 'choice'; readonly branches: readonly Branch[]; readonly otherwise: TemplateBody }
  | {
      readonly kind: 'range'
      readonly pipeline: Pipeline
      readonly body: TemplateBody
      readonly otherwise: TemplateBody
    }
  | { readonly kind: 'template'; readonly name: string; readonly pipeline: Pipeline | undefined }
  | { readonly kind: 'break' | 'continue' }
)

export type TemplateBody = readonly TemplateNode[]

export interface Tree {
  readonly body: TemplateBody
  /** The templates declared with `define` and `block`. */
  readonly defined: ReadonlyMap<string, TemplateBody>
}
