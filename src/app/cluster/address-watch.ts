import { isIPv6, SocketAddress } from 'node:net'
import type { AddressChoice, NamedAddress, Settings } from '../../config/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { sameData } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { persistAddressChoice, readAddressChoice, unknownAddress } from '../startup/address-file.js'
import { lostAddressMs } from '../../cluster/timings.js'

type AddressSettings = Pick<
  Settings,
  'advertiseAddr' | 'advertiseAddrWan' | 'awaitsAddress' | 'addresses' | 'dataDir'
> & {
  readonly cluster: Pick<Settings['cluster'], 'lanBind' | 'wanBind'>
}

export interface AddressWatchDeps {
  readonly settings: AddressSettings
  /** Returns the machine's addresses. It may omit those of idle interfaces unless `isComplete` is set. */
  readonly addresses: (isComplete: boolean) => readonly NamedAddress[]
  /** Returns the settings that a restart would use after this choice, or undefined if it would fail. */
  readonly preview: (choice: AddressChoice | undefined) => AddressSettings | undefined
  /** Returns the local address from which the other agents are reached, if any is. */
  readonly sourceAddress: () => Promise<string | undefined>
  /**
   * Survives a restart within the process. An agent that has changed its address may have had to accept a less suitable
   * address, so it chooses again whenever the machine's addresses change.
   */
  readonly history: { hasChangedAddress: boolean }
  /** Restarts the agent within the process. */
  readonly restart: () => void
  readonly clock: Clock
  readonly log: Logger
}

const pollMs = 1000
const retryMs = 3000

/**
 * Notices when the machine loses an address that the agent advertises or binds for the cluster. An address that the
 * machine never had, as behind NAT, does not count.
 */
export class AddressWatch {
  readonly #deps: AddressWatchDeps
  readonly #log: DeduplicatingLog
  readonly #advertised: string
  readonly #watched: readonly string[]
  /** Also records that the machine has had the advertised address, which it may lose while the agent is stopped. */
  #choice: AddressChoice | undefined
  readonly #local = new Set<string>()
  #lost: readonly string[] = []
  /**
   * When a poll last found no address missing, in monotonic ms. An address that is already missing at the first poll
   * therefore gets no grace period.
   */
  #completeAt = -Infinity
  /** The machine's addresses when the agent last chose. */
  #chosenFrom: readonly string[] = []
  /** When to find out next from which address the peers are reached, in monotonic ms. */
  #tryPeersAt = Infinity
  #isClosed = false
  #timer: Timer | undefined

  constructor(deps: AddressWatchDeps) {
    const { settings, log, clock } = deps
    this.#deps = deps
    this.#log = new DeduplicatingLog(log, clock)
    this.#choice = readAddressChoice(settings.dataDir)
    this.#advertised = canonical(settings.advertiseAddr)
    this.#watched = clusterAddresses(settings)
    if (this.#choice?.current.address === this.#advertised) this.#local.add(this.#advertised)
  }

  /** Whether the advertised address has been gone for too long to wait for it. */
  get isLost(): boolean {
    return this.#goneMs >= lostAddressMs.fail && this.#lost.includes(this.#advertised)
  }

  readonly problems = (): readonly Problem[] =>
    (this.#goneMs < lostAddressMs.fail ? [] : this.#lost).map(address => ({
      code: 'address-lost',
      subject: address,
      cause: `this machine no longer has the address ${address}${this.isLost ? ', so its node has failed' : ''}`,
      remedy:
        'restore the address, or set bind_addr and advertise_addr to a current one or to a template, and restart the agent. '
        + 'If NAT now forwards that address, delete local-address in the data directory before the restart',
    }))

  start(): void {
    if (this.#watched.length > 0 || this.#deps.settings.awaitsAddress) this.#poll()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  get #goneMs(): number {
    return this.#deps.clock.monotonic() - this.#completeAt
  }

  #poll(): void {
    this.#timer = this.#deps.clock.after(pollMs, () => {
      this.#poll()
    })
    try {
      this.#update()
    } catch (error) {
      this.#onError(error)
    }
  }

  readonly #onError = (error: unknown): void => {
    const reason = errorMessage(error)
    this.#log.log('warn', "failed to check this machine's addresses", reason, { error: reason })
  }

  #update(): void {
    const { settings, addresses, history, clock } = this.#deps
    const running = addresses(false)
    const isComplete = [...this.#local].every(one => running.some(({ address }) => address === one))
    const present = isComplete ? running : addresses(true)
    this.#lost = [...this.#local].filter(one => !present.some(({ address }) => address === one))
    if (this.#lost.length === 0) this.#completeAt = clock.monotonic()
    for (const one of present) if (this.#watched.includes(one.address)) this.#local.add(one.address)
    const advertised = present.find(({ address }) => address === this.#advertised)
    if (advertised !== undefined && this.#local.has(advertised.address)) this.#persist(this.#choiceWith(advertised))
    const mayBeSecondChoice =
      settings.awaitsAddress || history.hasChangedAddress || this.#choice?.previous !== undefined
    const shouldChoose = this.#lost.length === 0 ? mayBeSecondChoice : this.#goneMs >= lostAddressMs.choose
    const names = present.map(({ address }) => address)
    if (shouldChoose && !sameData(names, this.#chosenFrom)) {
      this.#chosenFrom = names
      this.#chooseAgain(present)
    }
    if (shouldChoose && !this.#isClosed && clock.monotonic() >= this.#tryPeersAt)
      void this.#tryPeers(present).catch(this.#onError)
    for (const { cause, remedy } of this.problems()) this.#log.log('error', cause, '', { remedy })
  }

  /** The agent remembers the address that it has given up, until it is back on that interface. */
  #choiceWith({ name, address }: NamedAddress): AddressChoice {
    const { current, previous } = this.#choice ?? {}
    if (current?.address === address || current?.name === name) return { current: { name, address }, previous }
    const isBack = previous?.address === address || previous?.name === name
    const isKnown = previous !== undefined && previous.address !== unknownAddress.address
    const isGivenUp =
      current !== undefined && (this.#lost.includes(current.address) || !this.#local.has(current.address))
    return { current: { name, address }, previous: isBack ? undefined : isKnown || !isGivenUp ? previous : current }
  }

  #persist(choice: AddressChoice): void {
    if (sameData(choice, this.#choice)) return
    this.#choice = choice
    try {
      persistAddressChoice(this.#deps.settings.dataDir, choice)
    } catch (error) {
      this.#deps.log.warn('failed to persist the advertised address', { error: errorMessage(error) })
    }
  }

  /** Moves to another address of the same interface, or back to the previous address. */
  #chooseAgain(present: readonly NamedAddress[]): void {
    const { current, previous } = this.#choice ?? {}
    const isFamiliar = ({ name, address }: NamedAddress): boolean =>
      this.#deps.settings.awaitsAddress || name === current?.name || address === previous?.address
    this.#moveTo(this.#deps.preview(this.#choice), present, isFamiliar)
    if (this.#lost.length > 0 || previous !== undefined) this.#tryPeersAt = -Infinity
  }

  /**
   * Moves to the local address from which the peers are reached. An address on another interface is accepted only after
   * this test, because that interface may be a container bridge.
   */
  async #tryPeers(present: readonly NamedAddress[]): Promise<void> {
    const { preview, sourceAddress, clock } = this.#deps
    this.#tryPeersAt = Infinity
    const source = await sourceAddress()
    const reaching = present.find(({ address }) => address === source)
    const { current, previous } = this.#choice ?? {}
    if (this.#isClosed || (this.#lost.length === 0 && previous === undefined)) return
    // If no peer was reached, retry later: routes can appear after their address, and the servers may be down for now.
    if (reaching === undefined) this.#tryPeersAt = Math.min(this.#tryPeersAt, clock.monotonic() + retryMs)
    else if (reaching.address !== current?.address)
      this.#moveTo(preview(this.#choiceWith(reaching)), present, ({ address }) => address === source)
    else if (previous?.address === unknownAddress.address) this.#persist({ current, previous: undefined })
  }

  /**
   * Restarts the agent if the `next` settings have other cluster addresses. Does nothing if they still need a lost
   * address, which happens when a setting names that address literally.
   */
  #moveTo(
    next: AddressSettings | undefined,
    present: readonly NamedAddress[],
    isAcceptable: (advertised: NamedAddress) => boolean,
  ): void {
    const { settings, history, restart, log } = this.#deps
    if (next === undefined || sameData(clusterAddresses(next), this.#watched)) return
    const needed = [...clusterAddresses(next), ...Object.values(next.addresses).flat().map(canonical)]
    if (needed.some(address => this.#lost.includes(address))) return
    if (next.advertiseAddr !== settings.advertiseAddr) {
      const advertised = present.find(({ address }) => address === canonical(next.advertiseAddr))
      if (advertised === undefined || !isAcceptable(advertised)) return
      this.#persist(this.#choiceWith(advertised))
    }
    log.warn("this machine's address has changed; restarting", { from: settings.advertiseAddr, to: next.advertiseAddr })
    history.hasChangedAddress = true
    this.close()
    restart()
  }
}

/** Omits loopback and wildcard addresses, which cannot be lost. */
const clusterAddresses = ({ advertiseAddr, advertiseAddrWan, cluster }: AddressSettings): readonly string[] =>
  [advertiseAddr, advertiseAddrWan, cluster.lanBind, cluster.wanBind]
    .map(canonical)
    .filter(address => !/^(127\.|0\.0\.0\.0$|::1?$)/.test(address))

/** Returns an address as the operating system spells it. */
const canonical = (address: string): string =>
  isIPv6(address) ? new SocketAddress({ address: address.replace(/%.*/, ''), family: 'ipv6' }).address : address
