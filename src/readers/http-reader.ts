import type { Socket } from 'node:net'
import type { TokenRights, Catalog } from '../catalog/index.js'
import type { Clock } from '../common/clock.js'
import { isAlone, type Settings } from '../config/index.js'
import { ReadServer } from '../http/index.js'
import type { Logger } from '../telemetry/index.js'
import { machineTime } from './machine-time.js'
import type { FromReader, Standing, ToReader } from './reader-messages.js'

interface HttpReaderParts {
  readonly settings: Settings
  readonly catalog: Catalog
  /** Undefined where access control is off. */
  readonly rights: TokenRights | undefined
  readonly standing: () => Standing
  readonly clock: Clock
  readonly log: Logger
  /** Tells the agent something, with a connection or without. */
  readonly tell: (message: FromReader, socket?: Socket) => void
}

/** How often the agent is told of answered requests, in milliseconds. */
const tellEvery = 1000

/**
 * Answers reads over HTTP on connections that the agent passes on. An answer is as new as the agent's own would be:
 * whatever was acknowledged is in it, and nothing is that the agent or another reader does not show yet.
 */
export class HttpReader {
  readonly #parts: HttpReaderParts
  readonly #server: ReadServer
  #shown = 0
  #currentUntil = 0
  #waiting: (() => void)[] = []
  #told = { all: 0, kept: 0 }

  constructor(parts: HttpReaderParts) {
    const { settings, catalog, rights, standing, clock, log } = parts
    this.#parts = parts
    this.#server = new ReadServer({
      settings,
      catalog,
      clock,
      log,
      rights,
      random: Math.random,
      alwaysCurrent: isAlone(settings),
      defaultToken: () => standing().httpToken,
      mayAnswer: () => this.#mayAnswer(),
    })
    this.#tellLater()
  }

  take(message: Extract<ToReader, { kind: 'connection' | 'shown' | 'current' }>, socket: Socket | undefined): void {
    switch (message.kind) {
      case 'connection':
        this.#serve(message.id, Buffer.from(message.unread), socket)
        return
      case 'shown':
        this.#shown = message.revision
        for (const go of this.#waiting.splice(0)) go()
        return
      case 'current':
        this.#currentUntil = message.until
    }
  }

  update(settings: Settings): void {
    this.#server.update(settings)
  }

  /** Resolves when what was being answered is. */
  close(): Promise<void> {
    const closed = this.#server.close()
    for (const go of this.#waiting.splice(0)) go()
    return closed
  }

  #serve(id: number, unread: Buffer, socket: Socket | undefined): void {
    const { tell, catalog } = this.#parts
    const ended = (): void => {
      tell({ kind: 'ended', id })
    }
    // A connection that has ended on its way arrives as none.
    if (socket === undefined) ended()
    else
      this.#server.take({
        socket,
        unread,
        ended,
        giveBack: rest => {
          tell({ kind: 'returned', id, unread: rest, revision: catalog.revision }, socket)
        },
      })
  }

  #mayAnswer(): boolean | Promise<boolean> {
    const { catalog, standing } = this.#parts
    if (!standing().isHttpOpen || machineTime() >= this.#currentUntil) return false
    return catalog.revision <= this.#shown || this.#whenShown()
  }

  async #whenShown(): Promise<boolean> {
    await new Promise<void>(resolve => {
      this.#waiting.push(resolve)
    })
    return this.#mayAnswer()
  }

  #tellLater(): void {
    this.#parts.clock.after(tellEvery, () => {
      const { all, kept } = this.#server.answered
      if (all > this.#told.all)
        this.#parts.tell({ kind: 'answered', all: all - this.#told.all, kept: kept - this.#told.kept })
      this.#told = { all, kept }
      this.#tellLater()
    })
  }
}
