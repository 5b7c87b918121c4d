import { storeClosed } from '../../errors.js'

/** A monotonically increasing revision that callers can wait for. */
export class RevisionTracker {
  revision: number
  #waiting: { readonly revision: number; readonly resolve: () => void; readonly reject: (reason: Error) => void }[] = []

  constructor(revision: number) {
    this.revision = revision
  }

  advance(revision: number): void {
    if (revision <= this.revision) return
    this.revision = revision
    if (this.#waiting.length === 0) return
    const due = this.#waiting.filter(waiter => waiter.revision <= revision)
    if (due.length === 0) return
    this.#waiting = this.#waiting.filter(waiter => waiter.revision > revision)
    for (const { resolve } of due) resolve()
  }

  /** Resolves once the revision is reached. Rejects with STORE_CLOSED if closed first. */
  waitFor(revision: number): Promise<void> {
    if (revision <= this.revision) return Promise.resolve()
    return new Promise((resolve, reject) => {
      this.#waiting.push({ revision, resolve, reject })
    })
  }

  close(): void {
    for (const { reject } of this.#waiting.splice(0)) reject(storeClosed())
  }
}
