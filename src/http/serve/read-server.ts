import type { IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { remotePerspective, type CatalogReads, type CatalogWrites } from '../../catalog/index.js'
import { Refusals } from '../../acl/index.js'
import type { Clock } from '../../common/clock.js'
import { closingController } from '../../common/closing-controller.js'
import type { Settings } from '../../config/index.js'
import type { Logger } from '../../telemetry/index.js'
import { Callers, type AccessParts, type RightsSource } from '../access/caller.js'
import { UnreadAnswers } from '../answer/unread-answers.js'
import type { ReadDeps } from '../deps.js'
import { ownFilterWork } from '../reads/item-filter.js'
import { Reads } from '../reads/reads.js'
import { ResponseCache } from '../reads/response-cache.js'
import { Query } from '../request/query.js'
import { catalogReads } from '../routes/catalog.js'
import { healthRoutes } from '../routes/health.js'
import { Fragments } from '../views/fragments.js'
import { Endpoints } from './endpoint.js'
import { Front } from './front.js'
import { createApiServer } from './listeners.js'
import { answerKeeper, prepare, type Prepared } from './prepared.js'
import { ReadConnection, type ReadConnectionParts } from './read-connection.js'
import { Router } from './router.js'
import { BodySerializer } from '../answer/body-serializer.js'

/** What reads are answered with beside an agent. */
export interface ReadServerOptions extends Pick<ReadConnectionParts, 'mayAnswer'> {
  readonly settings: Settings
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'barrier'>
  /** See `HttpServerOptions`. */
  readonly alwaysCurrent: boolean
  /** Says whose requests are; not given: access control is off. */
  readonly rights?: RightsSource | undefined
  /** The token of requests that bring none; '' for none. */
  readonly defaultToken: () => string
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** A connection of an agent, and what becomes of it. */
export interface LentConnection {
  readonly socket: Socket
  /** A whole request that waits for its answer. */
  readonly unread: Buffer
  /** Takes the connection back, with what has come on it and is not answered. */
  readonly giveBack: (unread: Buffer) => void
  readonly ended: () => void
}

/**
 * Answers reads of the catalog on connections that an agent has accepted, by the agent's own rules and endpoints. What
 * does not end in content, a refusal for instance, is left to the agent: so each is worded, counted and logged in one
 * place.
 */
export class ReadServer {
  readonly #options: ReadServerOptions
  readonly #cache = new ResponseCache()
  readonly #closing = closingController()
  readonly #connections = new Map<Socket, ReadConnection>()
  readonly #front: Front
  readonly #server: Server
  #prepared: Prepared
  #left = 0
  #whenEmpty: (() => void) | undefined

  constructor(options: ReadServerOptions) {
    this.#options = options
    const { settings, log } = options
    this.#prepared = prepare(settings, log)
    const callers = new Callers(accessOf(options))
    const unread = new UnreadAnswers()
    const endpoints = this.#endpoints(callers, unread)
    this.#front = new Front({
      cache: this.#cache,
      reader: headers => callers.readerWith(headers, false),
      fastPath: () => !this.#closing.signal.aborted,
      slowPath: (request, response) => {
        // Who waits for a change is told of it by the agent, which is the last to have it.
        if (new Query(request.url?.split('?')[1] ?? '').has('index')) this.#giveBack(request)
        else void endpoints.run(request, response, undefined)
      },
      isRefused: () => false,
      commonHeaders: () => 0,
      unread,
    })
    this.#server = createApiServer(settings, (request, response) => {
      const connection = this.#connections.get(request.socket)
      response.once('close', () => {
        connection?.answered()
        if (this.#closing.signal.aborted) request.socket.destroySoon()
      })
      this.#front.handle(request, response)
    })
  }

  /** Requests that were answered since the start: all, and from kept answers. */
  get answered(): { readonly all: number; readonly kept: number } {
    return { all: this.#front.all - this.#left, kept: this.#front.fast }
  }

  /** Answers on a connection until it ends, or a request comes that is not for here. */
  take({ socket, unread, giveBack, ended }: LentConnection): void {
    socket.once('close', () => {
      this.#forget(socket)
      ended()
    })
    const parts: ReadConnectionParts = {
      server: this.#server,
      mayAnswer: () => !this.#closing.signal.aborted && this.#options.mayAnswer(),
      giveBack: rest => {
        this.#forget(socket)
        giveBack(rest)
      },
    }
    const connection = new ReadConnection(socket, parts)
    this.#connections.set(socket, connection)
    connection.take(unread)
  }

  update(settings: Settings): void {
    this.#prepared = prepare(settings, this.#options.log)
    this.#cache.clear()
  }

  /** Resolves when what was being answered is, and no connection is left. */
  close(): Promise<void> {
    this.#closing.abort()
    for (const [socket, { isBusy }] of this.#connections) if (!isBusy) socket.destroy()
    return new Promise(resolve => {
      if (this.#connections.size === 0) resolve()
      else this.#whenEmpty = resolve
    })
  }

  #giveBack({ socket }: IncomingMessage): void {
    this.#left++
    this.#connections.get(socket)?.refuse()
  }

  #forget(socket: Socket): void {
    this.#connections.delete(socket)
    if (this.#connections.size === 0) this.#whenEmpty?.()
  }

  #endpoints(callers: Callers, unread: UnreadAnswers): Endpoints {
    const { catalog, clock, random, log, alwaysCurrent, settings } = this.#options
    const reads = new Reads({
      catalog,
      clock,
      random,
      alwaysCurrent,
      cache: this.#cache,
      serializer: new BodySerializer(),
      keepAnswer: answerKeeper(this.#cache, callers, () => this.#prepared),
      settings: () => this.#prepared.settings,
      knownLeader: () => true,
      lastContact: () => 0,
      // Nothing waits for a change here.
      blocked: () => undefined,
      revocations: { during: (request, run) => run(request.gone()) },
    })
    const deps: ReadDeps = {
      catalog,
      reads,
      settings: () => this.#prepared.settings,
      filterWork: ownFilterWork(),
      fragments: new Fragments(settings.datacenter),
      remoteFragments: new Fragments(settings.datacenter, remotePerspective),
    }
    const parts = {
      catalog,
      clock,
      log,
      unread,
      agent: { readiness: () => ({ ready: true }) as const },
      closing: this.#closing.signal,
      forwarding: {},
      giveBack: (request: IncomingMessage) => {
        this.#giveBack(request)
      },
    }
    const router = new Router([...catalogReads(deps), ...healthRoutes(deps)])
    return new Endpoints(parts, router, callers, () => this.#prepared, undefined)
  }
}

/** As the agent has it, but for what only the agent does: to remember refusals, and to take other tokens. */
function accessOf({ rights, defaultToken, settings, clock }: ReadServerOptions): AccessParts | undefined {
  if (rights === undefined) return undefined
  return {
    rights,
    nodeName: settings.nodeName,
    tokens: {
      get default() {
        return defaultToken()
      },
      // Whoever uses it is not found here, and left to the agent.
      agentRecovery: '',
      set: () => Promise.resolve(false),
    },
    refusals: new Refusals(
      () => clock.now(),
      () => undefined,
    ),
  }
}
