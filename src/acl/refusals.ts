import { AccessDenied, type LackedRight } from './lacked-right.js'
import { RefusalMemory, type Refusal, type RefusalsByHolder } from './refusal-memory.js'

/** Log fields that describe the denied request. Must not contain secrets. */
export type RefusedWhere = Readonly<Record<string, string>>

export type TellRefusal = (accessor: string, lacked: LackedRight, where: RefusedWhere) => void

/** Logs this agent's ACL denials and retains them for an hour. Never stores secrets. */
export class Refusals {
  readonly #memory: RefusalMemory
  readonly #now: () => number
  readonly #tell: TellRefusal
  #follow: ((accessor: string, refusal: Refusal) => void) | undefined

  /**
   * @param now returns Unix milliseconds
   * @param tell logs a denial
   */
  constructor(now: () => number, tell: TellRefusal) {
    this.#memory = new RefusalMemory(now)
    this.#now = now
    this.#tell = tell
  }

  /** Records the error if it is an ACL denial, and ignores it otherwise. */
  note(error: unknown, where: RefusedWhere): void {
    if (error instanceof AccessDenied) this.add(error.accessor, error.lacked, where)
  }

  /** @param accessor accessor ID of the denied token, or '' if there is none */
  add(accessor: string, lacked: LackedRight, where: RefusedWhere): void {
    this.#tell(accessor, lacked, where)
    this.remember(accessor, lacked)
  }

  /** Records a denial without logging it. */
  remember(accessor: string, lacked: LackedRight): void {
    const refusal = { lacked, count: 1, last: this.#now() }
    this.#memory.add(accessor, refusal)
    this.#follow?.(accessor, refusal)
  }

  /** Records denials that another agent reported and has already logged. */
  learn(accessor: string, refused: readonly Refusal[]): void {
    for (const refusal of refused) this.#memory.add(accessor, refusal)
  }

  /** Sets the listener for this agent's denials. */
  follow(on: (accessor: string, refusal: Refusal) => void): void {
    this.#follow = on
  }

  /** Returns the denials of the last hour. */
  recent(): RefusalsByHolder {
    return this.#memory.recent()
  }
}
