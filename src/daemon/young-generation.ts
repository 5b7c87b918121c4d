import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import type { Clock, Timer } from '../common/clock.js'

/**
 * New objects live in a part of the heap of their own, which the engine enlarges while many of them stay in use, up to
 * 32 MB with Node.js 20 and 128 MB with 24. A start does that within a second, and an agent that goes on to make a few
 * MB of objects a second, which thousands of checks do, never gets back what it took.
 */
export interface YoungGeneration {
  /** Bytes that it takes. */
  readonly size: () => number
  /** CPU time that the process has taken since this was asked last, as a share of one core. */
  readonly busy: () => number
  /** Whether the engine may enlarge it. */
  readonly mayGrow: (may: boolean) => void
  /**
   * Whether the engine is to care for memory more than for speed: its next collections then make it small again. A heap
   * that grows meanwhile costs several times as much, so this is for when it does not.
   */
  readonly preferMemory: (prefer: boolean) => void
  /**
   * Whether what outlives it may double the rest of the heap before a full collection. Left to itself the engine allows
   * a small heap between a third, which under load is a full collection twice a second, and four times its size.
   */
  readonly mayDoubleHeap: (may: boolean) => void
}

/** Milliseconds between two looks... */
const lookEvery = 10_000
/** ...and while memory is preferred, which has to end as soon as there is work. */
const lookSoon = 250
/** Bytes up to which it may grow while little is done: collections then take no more time than with all of it. */
const plenty = 8 * 1024 * 1024
/** Bytes from which making it small again is worth collections. */
const tooMuch = 2 * plenty
/** From this share of the time on, speed is what counts. */
const muchWork = 0.3

/** Keeps it small while the agent has little to do. Close it when the agent stops. */
export function keepYoungGenerationSmall(clock: Clock, young: YoungGeneration = ofThisProcess()): { close(): void } {
  const look = (): void => {
    const quiet = young.busy() < muchWork
    const size = young.size()
    const shrink = quiet && size > tooMuch
    young.mayGrow(!quiet || size < plenty)
    young.preferMemory(shrink)
    young.mayDoubleHeap(!quiet)
    timer = clock.after(shrink ? lookSoon : lookEvery, look)
  }
  let timer: Timer = clock.after(lookEvery, look)
  return {
    close: () => {
      timer.cancel()
      young.mayGrow(true)
      young.preferMemory(false)
      young.mayDoubleHeap(false)
    },
  }
}

/** That of the engine that runs this. It reads these flags anew at each collection. */
export function ofThisProcess(): YoungGeneration {
  let before = { cpu: process.cpuUsage(), at: performance.now() }
  return {
    size: () => getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_size ?? 0,
    busy: () => {
      const { user, system } = process.cpuUsage(before.cpu)
      const share = (user + system) / 1000 / (performance.now() - before.at)
      before = { cpu: process.cpuUsage(), at: performance.now() }
      return share
    },
    mayGrow: may => {
      setFlagsFromString(`--semi-space-growth-factor=${may ? 2 : 1}`)
    },
    preferMemory: prefer => {
      setFlagsFromString(prefer ? '--optimize-for-size' : '--no-optimize-for-size')
    },
    mayDoubleHeap: may => {
      setFlagsFromString(`--heap-growing-percent=${may ? 100 : 0}`)
    },
  }
}
