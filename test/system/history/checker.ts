import { emptyRegister, step, type Input, type Output, type Register } from './register.js'

/**
 * One operation of a history, with its call and return times in ms on one clock. Without `returned` and `output` its
 * outcome is unknown: it may have taken effect at any time after the call, or never.
 */
export interface Operation {
  readonly client: string
  readonly key: string
  readonly called: number
  readonly returned?: number
  readonly input: Input
  readonly output?: Output
}

/** `undecided`: no order was found within the allowed number of steps. */
export type Verdict =
  | { readonly verdict: 'linearizable' }
  | { readonly verdict: 'not-linearizable' | 'undecided'; readonly key: string; readonly why: string }

/** The search limit for one key. A history with a few clients needs about one step per operation. */
const maxSteps = 2_000_000

/**
 * Checks linearizability: whether some total order respects real time and explains every output. Keys are independent,
 * so each is searched separately. Uses Wing and Gong's search with Lowe's memoization, and tries operations with an
 * unknown outcome last.
 */
export function check(history: readonly Operation[]): Verdict {
  const byKey = new Map<string, Operation[]>()
  for (const operation of history) {
    const list = byKey.get(operation.key)
    if (list === undefined) byKey.set(operation.key, [operation])
    else list.push(operation)
  }
  for (const [key, operations] of byKey) {
    const indexes = observedIndexes(operations)
    if (typeof indexes === 'string') return { verdict: 'not-linearizable', key, why: indexes }
    const found = new Search(operations, indexes).run()
    if (found !== undefined) return { ...found, key }
  }
  return { verdict: 'linearizable' }
}

/** Returns the ModifyIndex that reads observed for each version, or a message if they contradict each other. */
function observedIndexes(operations: readonly Operation[]): ReadonlyMap<string, number> | string {
  const indexes = new Map<string, number>()
  const owners = new Map<number, string>()
  for (const { output } of operations) {
    const observed = output !== undefined && 'read' in output ? output.read : undefined
    if (observed === undefined) continue
    const before = indexes.get(observed.value)
    if (before !== undefined && before !== observed.index)
      return `${observed.value} was written twice: it has the indexes ${before} and ${observed.index}`
    const owner = owners.get(observed.index)
    if (owner !== undefined && owner !== observed.value)
      return `index ${observed.index} was given to ${owner} and to ${observed.value}`
    indexes.set(observed.value, observed.index)
    owners.set(observed.index, observed.value)
  }
  return indexes
}

/** The index that a read returned; Infinity for other operations and for a missing key. */
function observedIndex({ output }: Operation): number {
  return output !== undefined && 'read' in output ? (output.read?.index ?? Infinity) : Infinity
}

/** The operations that have been applied so far, and the resulting state of the key. */
interface SearchNode {
  readonly state: Register
  /** The first completed operation, in call order, that has not been applied. */
  readonly first: number
  /** Completed operations after `first` that have been applied, ascending. */
  readonly ahead: readonly number[]
  /** Operations with an unknown outcome that have been applied, ascending. */
  readonly guessed: readonly number[]
  readonly candidates: readonly number[]
  next: number
}

class Search {
  readonly #indexes: ReadonlyMap<string, number>
  readonly #known: readonly Operation[]
  readonly #unknown: readonly Operation[]
  /** For each combination of applied operations and state, the sets of guesses that have reached it. */
  readonly #visited = new Map<string, (readonly number[])[]>()
  /** For each completed operation, the lowest index that it or any later one observed. */
  readonly #lowest: readonly number[]
  #deepest: SearchNode | undefined

  constructor(operations: readonly Operation[], indexes: ReadonlyMap<string, number>) {
    this.#indexes = indexes

    const byCall = [...operations].sort((a, b) => a.called - b.called)
    this.#known = byCall.filter(operation => operation.output !== undefined)
    // A read without a result cannot affect other operations.
    this.#unknown = byCall.filter(operation => operation.output === undefined && operation.input.kind !== 'get')
    const lowest = this.#known.map(observedIndex)
    for (let i = lowest.length - 2; i >= 0; i--) lowest[i] = Math.min(lowest[i] ?? Infinity, lowest[i + 1] ?? Infinity)
    this.#lowest = lowest
  }

  /** Undefined when an order was found. */
  run(): { verdict: 'not-linearizable' | 'undecided'; why: string } | undefined {
    const stack = [this.#createNode(emptyRegister, 0, [], [])]
    for (let steps = 0; ; steps++) {
      const node = stack.at(-1)
      if (node === undefined) return { verdict: 'not-linearizable', why: this.#explain() }
      if (node.first === this.#known.length) return undefined
      if (steps > maxSteps)
        return { verdict: 'undecided', why: `no order was found in ${maxSteps} steps; ${this.#explain()}` }
      const next = this.#nextNode(node)
      if (next === undefined) stack.pop()
      else stack.push(next)
    }
  }

  /** Returns the next unvisited successor of a node. */
  #nextNode(node: SearchNode): SearchNode | undefined {
    for (let candidate = node.candidates[node.next]; candidate !== undefined; candidate = node.candidates[node.next]) {
      node.next++
      const guess = candidate - this.#known.length
      const operation = guess < 0 ? this.#known[candidate] : this.#unknown[guess]
      if (operation === undefined) continue
      const state = step(node.state, operation.input, operation.output, this.#indexes)
      // A guessed operation that changes nothing is equivalent to one that never happened.
      if (state === undefined || (guess >= 0 && state === node.state)) continue
      const reached =
        guess < 0
          ? this.#createNode(state, ...this.#advance(node, candidate), node.guessed)
          : this.#createNode(
              state,
              node.first,
              node.ahead,
              [...node.guessed, guess].sort((a, b) => a - b),
            )
      if (this.#isDeadEnd(reached) || !this.#isNew(reached)) continue
      if (this.#deepest === undefined || reached.first > this.#deepest.first) this.#deepest = reached
      return reached
    }
    return undefined
  }

  /** Whether a remaining read needs a version that has already been overwritten. */
  #isDeadEnd({ state, first, ahead }: SearchNode): boolean {
    const now = state.value === undefined ? undefined : this.#indexes.get(state.value)
    const isOverwritten = (index: number): boolean => index < state.floor || (index === state.floor && index !== now)
    const done = new Set(ahead)
    const beyond = (ahead.at(-1) ?? first - 1) + 1
    for (let i = first; i < beyond; i++) {
      const operation = this.#known[i]
      if (operation !== undefined && !done.has(i) && isOverwritten(observedIndex(operation))) return true
    }
    return isOverwritten(this.#lowest[beyond] ?? Infinity)
  }

  /**
   * Records a node as visited, unless an equivalent one was. Unread versions are interchangeable, and a node reached
   * with a subset of the guesses has all the same successors.
   */
  #isNew({ state, first, ahead, guessed }: SearchNode): boolean {
    const value = state.value === undefined ? '-' : (this.#indexes.get(state.value) ?? '?')
    const name = `${first};${ahead.join()};${value};${state.session ?? ''};${state.floor}`
    const before = this.#visited.get(name)
    if (before === undefined) this.#visited.set(name, [guessed])
    else if (before.some(fewer => fewer.every(guess => guessed.includes(guess)))) return false
    else before.push(guessed)
    return true
  }

  #advance({ first, ahead }: SearchNode, candidate: number): [number, readonly number[]] {
    if (candidate !== first) return [first, [...ahead, candidate].sort((a, b) => a - b)]
    let next = first + 1
    let passed = 0
    while (ahead[passed] === next) {
      next++
      passed++
    }
    return [next, ahead.slice(passed)]
  }

  /** The candidates for the next step are the operations called before the earliest unapplied one returned. */
  #createNode(state: Register, first: number, ahead: readonly number[], guessed: readonly number[]): SearchNode {
    const candidates: number[] = []
    const done = new Set(ahead)
    let earliest = Infinity
    for (let i = first; i < this.#known.length; i++) {
      const operation = this.#known[i]
      if (operation === undefined || operation.called > earliest) break
      if (done.has(i)) continue
      candidates.push(i)
      earliest = Math.min(earliest, operation.returned ?? Infinity)
    }
    const taken = new Set(guessed)
    for (let i = 0; i < this.#unknown.length; i++) {
      const operation = this.#unknown[i]
      if (operation === undefined || operation.called > earliest) break
      if (!taken.has(i)) candidates.push(this.#known.length + i)
    }
    return { state, first, ahead, guessed, candidates, next: 0 }
  }

  #explain(): string {
    const node = this.#deepest ?? this.#createNode(emptyRegister, 0, [], [])
    const open = node.candidates
      .filter(candidate => candidate < this.#known.length)
      .map(candidate => this.#known[candidate])
    return (
      `after ${node.first} of ${this.#known.length} operations in order the key holds ${JSON.stringify(node.state)}, and none of these can come next: `
      + open.map(operation => JSON.stringify(operation)).join('\n  ')
    )
  }
}
