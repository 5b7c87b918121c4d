import type { Operation } from './checker.js'
import type { Output } from './register.js'

/** A sequential model of one key: an independent implementation of the rules in `register.ts`. */
export class SequentialKey {
  value: string | undefined
  index = 0
  session: string | undefined

  /** Applies an operation and returns its output. A written version gets `index`. */
  apply(input: Operation['input'], index: number): Output {
    const put = (value: string, session = this.session): Output => {
      Object.assign(this, { value, index, session })
      return { done: true }
    }
    const remove = (): Output => {
      Object.assign(this, { value: undefined, index: 0, session: undefined })
      return { done: true }
    }
    const rejected: Output = { done: false }
    if (input.kind === 'get') {
      if (this.value === undefined) return { read: undefined }
      return {
        read: {
          value: this.value,
          index: this.index,
          ...(this.session === undefined ? {} : { session: this.session }),
        },
      }
    }
    if (input.kind === 'put') return put(input.value)
    if (input.kind === 'delete') return remove()
    if (input.kind === 'cas') return input.index === this.index ? put(input.value) : rejected
    if (input.kind === 'delete-cas') return this.value === undefined || input.index === this.index ? remove() : rejected
    if (input.kind === 'acquire')
      return this.session === undefined || this.session === input.session ? put(input.value, input.session) : rejected
    if (this.session !== input.session) return rejected
    this.session = undefined
    return put(input.value)
  }
}

/**
 * Whether a history of one key is linearizable. Tries every order of every subset that includes all completed
 * operations, so it suits only very short histories.
 */
export function hasValidOrder(history: readonly Operation[], indexes: ReadonlyMap<string, number>): boolean {
  const order: Operation[] = []
  const remaining = new Set(history)
  const extend = (): boolean => {
    if ([...remaining].every(operation => operation.output === undefined) && isValidOrder(order, indexes)) return true
    for (const operation of [...remaining]) {
      remaining.delete(operation)
      order.push(operation)
      if (extend()) return true
      order.pop()
      remaining.add(operation)
    }
    return false
  }
  return extend()
}

function isValidOrder(order: readonly Operation[], indexes: ReadonlyMap<string, number>): boolean {
  const late = order.some((operation, at) =>
    order.slice(at + 1).some(after => (after.returned ?? Infinity) < operation.called),
  )
  if (late) return false
  const key = new SequentialKey()
  let newest = 0
  // Versions that were never read get negative indexes, which no cas request can have used.
  let unread = 0
  for (const { input, output } of order) {
    const known = 'value' in input ? indexes.get(input.value) : undefined
    const before = key.value
    const result = key.apply(input, known ?? --unread)
    if (output !== undefined && JSON.stringify(result) !== JSON.stringify(output)) return false
    if (known === undefined || key.value === before || key.value !== ('value' in input ? input.value : undefined))
      continue
    if (known <= newest) return false
    newest = known
  }
  return true
}
