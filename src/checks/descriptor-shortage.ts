import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import type { Clock } from '../lib/async/clock.js'
import { errorCode } from '../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'

/** Starting a script takes about this many descriptors at once. */
const neededDescriptors = 10

/** After this many milliseconds the failures of a check count again, since its service may really be down. */
const maxShortageMs = 600_000

/** Returns true if the process cannot open that many files. */
function probeDescriptors(): boolean {
  const opened: number[] = []
  try {
    while (opened.length < neededDescriptors) opened.push(openSync(devNull, 'r'))
    return false
  } catch (error) {
    return ['EMFILE', 'ENFILE'].includes(errorCode(error) ?? '')
  } finally {
    for (const descriptor of opened) closeSync(descriptor)
  }
}

let lastProbe: boolean | undefined

/** Failures in the same tick share one probe, since thousands of TTLs can expire at once. */
function isShortOfDescriptors(): boolean {
  if (lastProbe === undefined)
    queueMicrotask(() => {
      lastProbe = undefined
    })
  return (lastProbe ??= probeDescriptors())
}

/**
 * An agent at its limit of open files can neither run checks nor accept TTL updates, so a failure says nothing about
 * the service. The agent tests itself, because errors differ by check kind, and a service can return the same text.
 */
export class DescriptorShortage {
  readonly #clock: Clock
  readonly #log: DeduplicatingLog | undefined
  readonly #isShort: () => boolean
  /** When the first of a check's consecutive failures was ignored, by check ID. */
  readonly #ignoredSince = new Map<string, number>()

  constructor({ clock, log }: { readonly clock: Clock; readonly log?: Logger }, isShort = isShortOfDescriptors) {
    this.#clock = clock
    this.#log = log && new DeduplicatingLog(log, clock)
    this.#isShort = isShort
  }

  /** Whether to ignore the failure that a check has just had. */
  shouldIgnore(checkId: string): boolean {
    if (!this.#isShort()) {
      this.forget(checkId)
      return false
    }
    const now = this.#clock.monotonic()
    const since = this.#ignoredSince.get(checkId) ?? now
    this.#ignoredSince.set(checkId, since)
    this.#log?.log('error', 'the agent is at its limit of open files; ignoring failed checks for ten minutes', '', {
      check: checkId,
      hint: 'raise LimitNOFILE or ulimit -n, or find the client that holds the connections',
    })
    return now - since < maxShortageMs
  }

  /** Call when a check passes or is stopped. */
  forget(checkId: string): void {
    this.#ignoredSince.delete(checkId)
  }
}
