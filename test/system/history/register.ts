/** An operation on one key. Every write in a history has a unique value, so a value identifies a version. */
export type Input =
  | { readonly kind: 'get' }
  | { readonly kind: 'put'; readonly value: string }
  /** Succeeds only if the key's ModifyIndex is `index`, or for 0, if the key does not exist. */
  | { readonly kind: 'cas'; readonly index: number; readonly value: string }
  | { readonly kind: 'delete' }
  | { readonly kind: 'delete-cas'; readonly index: number }
  | { readonly kind: 'acquire'; readonly session: string; readonly value: string }
  | { readonly kind: 'release'; readonly session: string; readonly value: string }

/** A key as a client saw it. */
export interface Version {
  readonly value: string
  readonly index: number
  readonly session?: string
}

/** The result of a read (undefined if the key does not exist), or whether a write succeeded. */
export type Output = { readonly read: Version | undefined } | { readonly done: boolean }

/** The state of one key: its value, its lock holder, and the highest ModifyIndex that it is known to have had. */
export interface Register {
  readonly value: string | undefined
  readonly session: string | undefined
  readonly floor: number
}

export const emptyRegister: Register = { value: undefined, session: undefined, floor: 0 }

/** The ModifyIndex of each version that a read observed, by value. */
export type Indexes = ReadonlyMap<string, number>

/**
 * Returns the state after an operation, or undefined if the operation cannot produce `output` in this state. An
 * undefined `output` is unknown and matches any result.
 */
export function step(
  state: Register,
  input: Input,
  output: Output | undefined,
  indexes: Indexes,
): Register | undefined {
  if (input.kind === 'get') return output === undefined || matchesRead(state, output, indexes) ? state : undefined
  const present = state.value !== undefined
  const index = state.value === undefined ? 0 : (indexes.get(state.value) ?? Number.NaN)
  const succeeds = wouldSucceed(input, { present, index, session: state.session })
  if (output !== undefined && (!('done' in output) || output.done !== succeeds)) return undefined
  return succeeds ? applyWrite(state, input, indexes) : state
}

function matchesRead(state: Register, output: Output, indexes: Indexes): boolean {
  if (!('read' in output)) return false
  if (output.read === undefined) return state.value === undefined
  return (
    output.read.value === state.value
    && output.read.session === state.session
    && output.read.index === indexes.get(output.read.value)
  )
}

/** A version that was never read has an index that no client can have used in a cas request. */
function wouldSucceed(
  input: Exclude<Input, { kind: 'get' }>,
  now: { readonly present: boolean; readonly index: number; readonly session: string | undefined },
): boolean {
  switch (input.kind) {
    case 'put':
    case 'delete':
      return true
    case 'cas':
      return now.index === input.index
    case 'delete-cas':
      return !now.present || now.index === input.index
    case 'acquire':
      return now.session === undefined || now.session === input.session
    case 'release':
      return now.session === input.session
  }
}

function applyWrite(state: Register, input: Exclude<Input, { kind: 'get' }>, indexes: Indexes): Register | undefined {
  if (input.kind === 'delete' || input.kind === 'delete-cas')
    return { value: undefined, session: undefined, floor: state.floor }
  const index = indexes.get(input.value)
  // A later write has a higher ModifyIndex.
  if (index !== undefined && index <= state.floor) return undefined
  const session = input.kind === 'acquire' ? input.session : input.kind === 'release' ? undefined : state.session
  return { value: input.value, session, floor: index ?? state.floor }
}
