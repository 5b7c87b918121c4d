import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'

/** Closes resources in reverse order of opening. If one fails to close, the rest are still closed. */
export class Closers {
  readonly #log: Logger
  readonly #resources: { readonly name: string; readonly close: () => unknown }[] = []
  readonly #listeners: (() => void)[] = []
  #closing: Promise<void> | undefined

  constructor(log: Logger) {
    this.#log = log
  }

  add(name: string, close: () => unknown): void {
    this.#resources.push({ name, close })
  }

  /** Returns the resource, which closes with the others. */
  own<Resource extends { close(): unknown }>(name: string, resource: Resource): Resource {
    this.add(name, () => resource.close())
    return resource
  }

  /** The listener is called before any resource is closed. */
  onClosing(listener: () => void): void {
    this.#listeners.push(listener)
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeAll()
    return this.#closing
  }

  async #closeAll(): Promise<void> {
    for (const listener of this.#listeners) listener()
    for (const { name, close } of this.#resources.reverse()) {
      try {
        await close()
      } catch (error) {
        this.#log.error('failed to stop a component cleanly', { part: name, error: errorMessage(error) })
      }
    }
  }
}
