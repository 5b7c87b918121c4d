/** The keys and list positions that lead to a value. Empty for the whole document. */
export type JsonPath = readonly (string | number)[]

/** A value that a decoder rejects. The message is the rest of a sentence that starts with the path. */
export class DecodeError extends Error {
  /** Grows while the error passes through the enclosing decoders, so that valid input costs no paths. */
  path: JsonPath = []
  readonly hint: string | undefined

  constructor(message: string, hint?: string) {
    super(message)
    this.hint = hint
  }

  /** The path, such as `Checks[0].Name`. */
  get where(): string {
    return this.path.map((step, at) => (typeof step === 'number' ? `[${step}]` : at === 0 ? step : `.${step}`)).join('')
  }
}

/** A value of the wrong type or form. The message does not quote the value, which may be a secret. */
export class Mismatch extends DecodeError {
  /** Such as `a string`. */
  readonly expected: string
  readonly value: unknown

  constructor(expected: string, value: unknown) {
    super(value === undefined ? ' is missing' : ` is not ${expected}`)
    this.expected = expected
    this.value = value
  }
}

/** Adds the key or position of a member to the path of its error, and returns the error. */
export function within(step: string | number, error: unknown): unknown {
  if (error instanceof DecodeError) error.path = [step, ...error.path]
  return error
}
