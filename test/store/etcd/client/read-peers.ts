import type { ReadPeers, ReadSource } from '../../../../src/store/index.js'

/** An in-process network for the read lease calls between servers, with random delays and partitions. */
export class MemoryPeers {
  readonly #sources = new Map<string, ReadSource>()
  readonly #cut = new Set<string>()
  readonly #random: () => number

  constructor(random: () => number) {
    this.#random = random
  }

  /** Makes a server unreachable. */
  cut(address: string): void {
    this.#cut.add(address)
  }

  /** @param own the address that the server advertises; with '' it never acquires the lease */
  of(address: string, own = address): ReadPeers {
    return {
      address: () => own,
      serve: source => {
        this.#sources.set(address, source)
      },
      readRevision: async at => {
        await this.#travel()
        const revision = this.#reach(at).readRevision()
        await this.#travel()
        this.#reach(at)
        return revision
      },
      watch: (at, on, signal) =>
        new Promise((_resolve, reject) => {
          let last = Promise.resolve()
          const following = this.#reach(at).watch(revision => {
            // Deliver the revisions in order.
            last = last.then(async () => {
              await this.#travel()
              if (!this.#cut.has(at)) on(revision)
            })
          })
          signal.addEventListener('abort', () => {
            following.close()
            reject(new Error('the watch was aborted'))
          })
        }),
    }
  }

  #reach(address: string): ReadSource {
    const source = this.#sources.get(address)
    if (source === undefined || this.#cut.has(address)) throw new Error(`${address} cannot be reached`)
    return source
  }

  #travel(): Promise<void> {
    return new Promise(resolve => {
      setTimeout(resolve, this.#random() * 4)
    })
  }
}
