/** `urgent`: RPCs, such as views, and small bodies. `blocking`: small blocking queries. `bulk`: large bodies. */
export type SendClass = 'urgent' | 'blocking' | 'bulk'

export interface Sender {
  sendMore(): void
}

/** The senders that wait for room on a connection. The classes take turns, and so do the senders of one class. */
export class SendQueues {
  readonly #queues = { urgent: new Set<Sender>(), blocking: new Set<Sender>(), bulk: new Set<Sender>() }
  readonly #order = Object.values(this.#queues)

  add(sender: Sender, sendClass: SendClass): void {
    this.#queues[sendClass].add(sender)
  }

  delete(sender: Sender): void {
    for (const queue of this.#order) queue.delete(sender)
  }

  /** A class retains its turn until the room is used up, so that small senders get as many bytes as large ones. */
  serve(hasRoom: () => boolean): void {
    for (;;) {
      const at = this.#order.findIndex(({ size }) => size > 0)
      const queue = this.#order[at]
      if (queue === undefined || !hasRoom()) return
      this.#order.push(...this.#order.splice(at, 1))
      for (const sender of queue) {
        if (!hasRoom()) return
        queue.delete(sender)
        sender.sendMore()
      }
    }
  }
}
