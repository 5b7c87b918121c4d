import type { Budget } from './budget.js'
import { format, sprint } from './format.js'
import { Int, isNil, typeOf, type Value } from './values.js'

/** Flags, then the width, precision and verb. Each of the three may have an argument index. */
const directive =
  /%([-+# 0]*)(?:(?:\[(\d+)\])?(\*)|(\d+))?(\.(?:(?:\[(\d+)\])?(\*)|(\d*)))?(?:\[([^\]%]*)\])?([\xc0-\xff][\x80-\xbf]*|[^])?/g

/** Go's limit for a width or precision. */
const maxWidth = 1e6

/** Go's fmt.Sprintf. Errors appear in the result, such as `%!d(string=a)`. */
export function sprintf(layout: string, args: readonly Value[], budget: Budget): string {
  const operands = new Operands(args)
  let text = ''
  let end = 0
  for (const match of layout.matchAll(directive)) {
    budget.spend(8)
    text += layout.slice(end, match.index) + formatDirective(match, operands, budget)
    end = match.index + match[0].length
  }
  const extra = operands.unused().map(arg => (isNil(arg) ? '<nil>' : `${typeOf(arg)}=${sprint([arg], budget)}`))
  return text + layout.slice(end) + (extra.length > 0 ? `%!(EXTRA ${extra.join(', ')})` : '')
}

function formatDirective(match: readonly (string | undefined)[], operands: Operands, budget: Budget): string {
  const [, flags = '', widthIndex, widthStar, digits, point, precisionIndex, precisionStar, decimals, index, verb] =
    match
  const width = widthStar === undefined ? Number(digits ?? 0) : operands.takeInt(widthIndex)
  const precision = precisionStar === undefined ? Number(decimals ?? 0) : operands.takeInt(precisionIndex)
  const hasWidth = Math.abs(width) <= maxWidth
  const hasPrecision = precision >= 0 && precision <= maxWidth
  const errors = (hasWidth ? '' : '%!(BADWIDTH)') + (hasPrecision ? '' : '%!(BADPREC)')
  if (verb === undefined) return `${errors}%!(NOVERB)`
  if (verb === '%') return `${errors}%`
  if (!operands.seek(index)) return `${errors}%!${verb}(BADINDEX)`
  if (operands.isExhausted) return `${errors}%!${verb}(MISSING)`
  const spec = {
    verb,
    flags: [...new Set(width < 0 ? `${flags}-` : flags)].join(''),
    width: hasWidth ? Math.abs(width) : 0,
    precision: point !== undefined && hasPrecision ? precision : undefined,
  }
  return errors + format(operands.take(), spec, budget)
}

class Operands {
  readonly #args: readonly Value[]
  #next = 0
  #isReordered = false

  constructor(args: readonly Value[]) {
    this.#args = args
  }

  get isExhausted(): boolean {
    return this.#next >= this.#args.length
  }

  /** Moves to a 1-based index, if one is given. Returns false if there is no such operand. */
  seek(index: string | undefined): boolean {
    if (index === undefined) return true
    this.#isReordered = true
    const isValid = /^\d+$/.test(index) && Number(index) >= 1 && Number(index) <= this.#args.length
    if (isValid) this.#next = Number(index) - 1
    return isValid
  }

  take(): Value {
    return this.#args[this.#next++]
  }

  /** Returns NaN unless the operand is an integer. */
  takeInt(index: string | undefined): number {
    const value = this.seek(index) ? this.take() : undefined
    return value instanceof Int ? Number(value.value) : NaN
  }

  unused(): readonly Value[] {
    return this.#isReordered ? [] : this.#args.slice(this.#next)
  }
}
