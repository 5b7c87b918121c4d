import { Budget, checkSize } from './budget.js'
import { toText } from './bytes.js'
import { fail, quoted, suggest, TemplateError, type Iteration, type TemplateText } from './errors.js'
import { Evaluator, type VariableSlots } from './evaluator.js'
import { printed } from './format.js'
import type { TemplateBody, TemplateNode, Tree } from './nodes.js'
import { Dict, Int, int, isNil, isTrue, List, typeOf, type Functions, type Value } from './values.js'

export interface ExecuteOptions<Context> {
  /** Passed to the functions. */
  readonly context: Context
  readonly dot?: Value
  /** Go's `missingkey=error`. The default is `missingkey=zero`. */
  readonly rejectsMissingKeys?: boolean
  /** Called with the text of each action that prints an empty string. */
  readonly onEmptyAction?: (action: string) => void
}

/** A computation that pauses every few milliseconds, so that the caller can run other work. */
export type Pausable<Result> = Generator<undefined, Result, undefined>

type Flow = 'break' | 'continue' | undefined
type NodeOf<Kind extends TemplateNode['kind']> = Extract<TemplateNode, { kind: Kind }>

/** Runs a computation without pausing. */
export function finish<Result>(steps: Pausable<Result>): Result {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value
}

/** One execution of a template. */
export class Execution<Context> {
  readonly #source: TemplateText
  readonly #tree: Tree
  readonly #options: ExecuteOptions<Context>
  readonly #budget = new Budget()
  readonly #evaluator: Evaluator<Context>
  readonly #iterations: Iteration[] = []
  #output = ''
  /** Number of active `include` calls. They run inside an action, which cannot pause. */
  #includes = 0

  constructor(source: TemplateText, tree: Tree, functions: Functions<Context>, options: ExecuteOptions<Context>) {
    this.#source = source
    this.#tree = tree
    this.#options = options
    const call = {
      budget: this.#budget,
      context: options.context,
      include: this.#include.bind(this),
      iterations: this.#iterations,
    }
    this.#evaluator = new Evaluator(source, functions, call, options.rejectsMissingKeys === true)
  }

  /** Returns the output as a byte string. @throws TemplateError */
  *run(): Pausable<string> {
    try {
      yield* this.#body(this.#tree.body, this.#options.dot, [this.#options.dot])
    } catch (error) {
      if (error instanceof TemplateError) error.iterations = this.#iterations
      throw error
    }
    return this.#output
  }

  #include(name: string, dot: Value): string {
    const outer = this.#output
    this.#output = ''
    this.#includes++
    finish(this.#body(this.#defined(name, false), dot, [dot]))
    this.#includes--
    const inner = this.#output
    this.#output = outer
    return inner
  }

  #defined(name: string, isLiteral: boolean): TemplateBody {
    const { defined } = this.#tree
    const subject = isLiteral ? `the template ${quoted(name)}` : 'the template'
    return defined.get(name) ?? fail(`${subject} is not defined`, suggest(name, defined.keys()))
  }

  #shouldPause(): boolean {
    if (this.#includes > 0 || !this.#budget.shouldPause()) return false
    this.#budget.paused()
    return true
  }

  *#body(body: TemplateBody, dot: Value, variables: VariableSlots): Pausable<Flow> {
    let flow: Flow
    this.#budget.enter()
    for (const node of body) {
      if (this.#shouldPause()) yield
      try {
        this.#budget.spend(1)
        if (node.kind === 'text') this.#write(node.text)
        else if (node.kind === 'action') this.#action(node, dot, variables)
        else if (node.kind === 'choice') flow = yield* this.#choice(node, dot, variables)
        else if (node.kind === 'range') flow = yield* this.#range(node, dot, variables)
        else if (node.kind === 'template') {
          const inner = node.pipeline && this.#evaluator.pipeline(node.pipeline, dot, variables)
          yield* this.#body(this.#defined(node.name, true), inner, [inner])
        } else flow = node.kind
      } catch (error) {
        throw error instanceof TemplateError ? error.locate(this.#source, node.at) : error
      }
      if (flow !== undefined) break
    }
    this.#budget.leave()
    return flow
  }

  #write(bytes: string): void {
    checkSize(this.#output.length + bytes.length)
    this.#budget.spend(2)
    this.#output += bytes
  }

  #action({ pipeline, at, end }: NodeOf<'action'>, dot: Value, variables: VariableSlots): void {
    const value = this.#evaluator.pipeline(pipeline, dot, variables)
    if (pipeline.slots.length > 0) return
    if (value === '') this.#options.onEmptyAction?.(toText(this.#source.bytes.slice(at, end)))
    else this.#write(printed(value, this.#budget))
  }

  #choice({ branches, otherwise }: NodeOf<'choice'>, dot: Value, variables: VariableSlots): Pausable<Flow> {
    for (const { setsDot, pipeline, body } of branches) {
      const value = this.#evaluator.pipeline(pipeline, dot, variables)
      if (isTrue(value)) return this.#body(body, setsDot ? value : dot, variables)
    }
    return this.#body(otherwise, dot, variables)
  }

  *#range({ pipeline, body, otherwise }: NodeOf<'range'>, dot: Value, variables: VariableSlots): Pausable<Flow> {
    const value = this.#evaluator.pipeline(pipeline, dot, variables)
    const [first, second] = pipeline.slots
    if (value instanceof Int && second !== undefined) fail('a range over an integer sets only one variable')
    let position = 0
    for (const [key, element] of elementsOf(value, this.#budget)) {
      if (this.#shouldPause()) yield
      this.#budget.spend(3)
      if (first !== undefined) variables[first] = second === undefined ? element : key
      if (second !== undefined) variables[second] = element
      // An error leaves the entry in place, for its message.
      this.#iterations.push({ position: ++position, key, element })
      const flow = yield* this.#body(body, element, variables)
      this.#iterations.pop()
      if (flow === 'break') break
    }
    // In Go, a break in the else branch ends this range, but a continue applies to the enclosing one.
    return position === 0 && (yield* this.#body(otherwise, dot, variables)) === 'continue' ? 'continue' : undefined
  }
}

function* elementsOf(value: Value, budget: Budget): Iterable<readonly [key: Value, element: Value]> {
  if (value instanceof List) for (const [i, item] of value.items.entries()) yield [int(i), item]
  else if (value instanceof Dict) yield* value.sorted(budget)
  else if (value instanceof Int) for (let i = 0n; i < value.value; i++) yield [undefined, new Int(i, value.type)]
  else if (!isNil(value)) fail(`range cannot iterate over ${typeOf(value)}`, 'it takes a list, a map or an integer')
}
