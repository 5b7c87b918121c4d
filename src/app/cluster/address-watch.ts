import { isIPv6, SocketAddress } from 'node:net'
import path from 'node:path'
import type { Settings } from '../../config/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { sameData } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'

type AddressSettings = Pick<Settings, 'advertiseAddr' | 'advertiseAddrWan' | 'addresses' | 'dataDir'> & {
  readonly cluster: Pick<Settings['cluster'], 'lanBind' | 'wanBind'>
}

export interface AddressWatchDeps {
  readonly settings: AddressSettings
  /** Returns the machine's addresses. It may omit those of idle interfaces unless `isComplete` is set. */
  readonly addresses: (isComplete: boolean) => readonly string[]
  /** Returns the settings that a restart would use, or undefined if it would fail. */
  readonly preview: () => AddressSettings | undefined
  /**
   * Outlives the restart. An agent that has changed its address may have had to take a second choice, so it chooses
   * again whenever the machine's addresses change.
   */
  readonly history: { hasChangedAddress: boolean }
  /** Restarts the agent within the process. */
  readonly restart: () => void
  readonly clock: Clock
  readonly log: Logger
}

const pollMs = 1000
/** How long an address must be gone before the agent chooses another, and before its node fails, in ms. */
const graceMs = { choose: 2000, fail: 8000 }

/**
 * Notices when the machine loses an address that the agent advertises or binds for the cluster. An address that the
 * machine never had, as behind NAT, does not count.
 */
export class AddressWatch {
  readonly #deps: AddressWatchDeps
  readonly #log: DeduplicatingLog
  /** Records that the machine has had the advertised address, which it may lose while the agent is stopped. */
  readonly #file: string
  readonly #local = new Set<string>()
  #lost: readonly string[] = []
  /** In monotonic ms. A loss that the first poll finds has no grace. */
  #completeAt = -Infinity
  /** The machine's addresses when the agent last chose. */
  #chosenFrom: readonly string[] = []
  #timer: Timer | undefined

  constructor(deps: AddressWatchDeps) {
    const { settings, log, clock } = deps
    this.#deps = deps
    this.#log = new DeduplicatingLog(log, clock)
    this.#file = settings.dataDir === '' ? '' : path.join(settings.dataDir, 'local-address')
    const advertised = canonical(settings.advertiseAddr)
    if (this.#file !== '' && tryReadFile(this.#file)?.trim() === advertised) this.#local.add(advertised)
  }

  /** Whether the advertised address has been gone for too long to wait for it. */
  get isLost(): boolean {
    return this.#goneMs >= graceMs.fail && this.#lost.includes(canonical(this.#deps.settings.advertiseAddr))
  }

  readonly problems = (): readonly Problem[] =>
    (this.#goneMs < graceMs.fail ? [] : this.#lost).map(address => ({
      code: 'address-lost',
      subject: address,
      cause: `this machine no longer has the address ${address}${this.isLost ? ', so its node has failed' : ''}`,
      remedy:
        'restore the address, or set bind_addr and advertise_addr to a current one or to a template, and restart the agent. '
        + 'If NAT now forwards that address, delete local-address in the data directory before the restart',
    }))

  start(): void {
    if (clusterAddresses(this.#deps.settings).length > 0) this.#poll()
  }

  close(): void {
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
      this.#log.log('warn', "failed to check this machine's addresses", errorMessage(error), {
        error: errorMessage(error),
      })
    }
  }

  #update(): void {
    const { settings, addresses, history, clock } = this.#deps
    const running = addresses(false)
    const present = [...this.#local].every(one => running.includes(one)) ? running : addresses(true)
    this.#lost = [...this.#local].filter(address => !present.includes(address))
    if (this.#lost.length === 0) this.#completeAt = clock.monotonic()
    for (const address of clusterAddresses(settings)) if (present.includes(address)) this.#recordLocal(address)
    const shouldChoose = this.#lost.length === 0 ? history.hasChangedAddress : this.#goneMs >= graceMs.choose
    if (shouldChoose && !sameData(present, this.#chosenFrom)) {
      this.#chosenFrom = present
      this.#chooseAgain()
    }
    for (const { cause, remedy } of this.problems()) this.#log.log('error', cause, '', { remedy })
  }

  #recordLocal(address: string): void {
    if (this.#local.has(address)) return
    this.#local.add(address)
    if (this.#file !== '' && address === canonical(this.#deps.settings.advertiseAddr))
      replaceFileSync(this.#file, `${address}\n`)
  }

  /** Restarts if that gives other addresses, unless a literal setting still needs a lost one. */
  #chooseAgain(): void {
    const { settings, preview, history, restart, log } = this.#deps
    const next = preview()
    if (next === undefined || sameData(clusterAddresses(next), clusterAddresses(settings))) return
    const needed = [...clusterAddresses(next), ...Object.values(next.addresses).flat().map(canonical)]
    if (needed.some(address => this.#lost.includes(address))) return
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
