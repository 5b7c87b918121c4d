import { MusterError, errorMessage } from '../../common/errors.js'
import { lanAddress } from '../addresses.js'
import {
  beginFounding,
  considerFounding,
  promiseGranted,
  withoutPromise,
  type Founding,
  type FoundingAction,
  type Surroundings,
} from './founding-promises.js'
import type { MemberLife } from './member-life.js'
import { methods } from '../server-messages.js'
import { Repeats } from '../../telemetry/index.js'
import { Shape } from '../../rpc/index.js'

/** Number of rounds between log messages about what the search is waiting for. */
const explainEvery = 200
/** In milliseconds. */
const callTimeout = 2000

/** The result of a search: bootstrap a cluster, or join through another server. */
export type Found = Extract<FoundingAction, { readonly do: 'found' | 'enter' }>

/** Searches for other servers until one of them belongs to a cluster or enough have voted for a bootstrap server. */
export class Search {
  readonly #life: MemberLife
  readonly #expect: number
  #founding: Founding
  #rounds = 0
  readonly #conflicts: Repeats
  #conflict: MusterError | undefined

  constructor(life: MemberLife, expect: number) {
    this.#life = life
    this.#expect = expect
    this.#conflicts = new Repeats(life.log, life.clock)
    this.#founding = this.#remembered()
  }

  get founding(): Founding {
    return this.#founding
  }

  /** The last conflict of etcd versions that prevented the bootstrap. */
  get conflict(): MusterError | undefined {
    return this.#conflict
  }

  reportConflict(error: MusterError): void {
    this.#conflict = error
    const { message, hint } = error
    this.#conflicts.tell('error', 'cannot bootstrap the cluster', message, { error: message, hint })
  }

  /** Resets the state from the persisted record. */
  begin(): void {
    this.#founding = this.#remembered()
  }

  /** Updates the state, persisting a changed record before it returns. */
  keep(founding: Founding): void {
    if (founding.record !== this.#founding.record) this.#life.record.set({ founding: founding.record })
    this.#founding = founding
  }

  /** Handshakes with all known servers and decides what to do next. */
  async round(): Promise<Found | undefined> {
    const { contacts, signal, record, newToken } = this.#life
    await contacts.round(signal)
    if (++this.#rounds % explainEvery === 0) this.#explain()
    if (record.facts.removed === true) {
      const formed = contacts.answering().find(({ cluster }) => cluster !== undefined)
      return formed?.cluster === undefined ? undefined : { do: 'enter', id: formed.id, cluster: formed.cluster }
    }
    const { founding, actions } = considerFounding(this.#founding, { ...this.#around(), token: newToken() })
    this.keep(founding)
    for (const action of actions) {
      if (action.do === 'found' || action.do === 'enter') return action
      if (action.do === 'verify') await this.#verify(action.id, action.token)
      else await Promise.all(action.ids.map(id => this.#askPromise(id, action.token)))
    }
    return undefined
  }

  #remembered(): Founding {
    const { self, importFrom, record } = this.#life
    return beginFounding(self.id, importFrom !== undefined, record.facts.founding)
  }

  #around(): Omit<Surroundings, 'token'> {
    const { contacts } = this.#life
    return { expect: this.#expect, reachable: contacts.answering(), known: contacts.list().length }
  }

  async #askPromise(id: string, token: string): Promise<void> {
    const { self, newToken, importFrom, process, log } = this.#life
    try {
      const etcd = await process.programVersion()
      const answer = new Shape(
        await this.#ask(id, methods.promise, { from: self.id, carries: importFrom !== undefined, token, etcd }),
        'the response to a bootstrap vote request',
      )
      if (!answer.has('cluster') && answer.flag('promised'))
        this.keep(promiseGranted(this.#founding, id, token, { ...this.#around(), token: newToken() }))
    } catch (error) {
      if (error instanceof MusterError && error.code === 'ETCD_VERSION') this.reportConflict(error)
      else log.debug('bootstrap vote request failed', { id, reason: errorMessage(error) })
    }
  }

  async #verify(id: string, token: string): Promise<void> {
    try {
      const answer = new Shape(await this.#ask(id, methods.meant, { token }), 'the response to a bootstrap vote query')
      if (!answer.flag('meant')) this.keep(withoutPromise(this.#founding, id, token))
    } catch (error) {
      this.#life.log.debug('the bootstrap server does not respond', { id, reason: errorMessage(error) })
    }
  }

  #ask(id: string, method: string, body: unknown): Promise<unknown> {
    const { contacts, rpc, signal } = this.#life
    const info = contacts.get(id)
    if (info === undefined) return Promise.reject(new MusterError('CLUSTER_UNREACHABLE', `server ${id} is not known`))
    return rpc.call(lanAddress(info), method, body, { timeout: callTimeout, signal })
  }

  #explain(): void {
    const { contacts, log, record, self } = this.#life
    const { promise } = this.#founding.record
    const fields = {
      expect: this.#expect,
      known: contacts
        .list()
        .map(({ name }) => name)
        .join(', '),
    }
    if (promise !== undefined && promise.to !== self.id) {
      log.warn('voted for a bootstrap server that is not making progress', {
        ...fields,
        founder: contacts.get(promise.to)?.name ?? promise.to,
        hint: 'if it is permanently lost, stop this server, delete servers.json in its data directory and start it again',
      })
    } else if (record.facts.removed === true) {
      log.warn('this server previously belonged to a cluster but cannot find any of its servers', {
        ...fields,
        hint: 'join one of its servers; if the cluster no longer exists, delete servers.json in the data directory',
      })
    } else {
      log.info('waiting for other servers', fields)
    }
  }
}
