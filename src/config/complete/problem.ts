/** An error or warning about a key in a declaration. */
export interface DeclarationProblem {
  /** Relative to the declaration, e.g. `['checks', 0, 'interval']`. For a missing key, the path where it belongs. */
  readonly path: readonly (string | number)[]
  readonly severity: 'error' | 'warning'
  readonly code: string
  readonly message: string
  readonly hint?: string
}

/** Settings that a definition depends on: the agent's `check_output_max_size`, in bytes. */
export interface DefinitionLimits {
  readonly checkOutputMaxSize: number
}

/** Messages are truncated because they may quote a value of several megabytes. */
const maxMessageLength = 500

export class ProblemCollector {
  readonly list: DeclarationProblem[]
  readonly #base: readonly (string | number)[]

  constructor(list: DeclarationProblem[] = [], base: readonly (string | number)[] = []) {
    this.list = list
    this.#base = base
  }

  /** Returns a collector for the part at `path` that appends to the same list. */
  within(path: readonly (string | number)[]): ProblemCollector {
    return new ProblemCollector(this.list, [...this.#base, ...path])
  }

  error(path: readonly (string | number)[], code: string, message: string, hint?: string): void {
    this.#add('error', path, code, message, hint)
  }

  warning(path: readonly (string | number)[], code: string, message: string, hint?: string): void {
    this.#add('warning', path, code, message, hint)
  }

  /** Whether any problem is an error. */
  get hasErrors(): boolean {
    return this.list.some(problem => problem.severity === 'error')
  }

  #add(
    severity: DeclarationProblem['severity'],
    path: readonly (string | number)[],
    code: string,
    message: string,
    hint?: string,
  ): void {
    this.list.push({
      path: [...this.#base, ...path],
      severity,
      code,
      message: message.length > maxMessageLength ? `${message.slice(0, maxMessageLength)}…` : message,
      ...(hint === undefined ? {} : { hint }),
    })
  }
}
