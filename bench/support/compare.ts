import { program } from '../../test/support/agent-process.js'
import { deploy, type Deployment, type Topology } from './deployment.js'
import { residentMegabytes } from './memory.js'
import { options } from './options.js'
import { comparisonRow, quantiles, row } from './row.js'
import { hasWrk, perSecond, type Load } from './wrk.js'

/**
 * Short, alternating rounds: a shared machine's speed changes within seconds, so only adjacent rounds are comparable.
 */
const rounds = 11
/** Seconds of load before the first round, during which V8 optimizes hot code. */
const warmUp = 2

/** Applies a load for a number of seconds and returns the responses per second. */
export type Probe = (seconds: number) => number

export const wrk =
  (load: Load): Probe =>
  seconds =>
    perSecond({ ...load, seconds, warmUp: 0 })

/** muster, and the program given with `--peer`. */
export interface Sides {
  readonly ours: Deployment
  readonly peer: Deployment | undefined
}

/** Runs `work` with a deployment of each program. Skips it without `wrk`. */
export async function withSides(
  shape: Topology,
  work: (sides: Sides) => Promise<void>,
  settings?: object,
): Promise<void> {
  if (!hasWrk()) {
    row(shape, 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  const ours = await deploy(program, shape, settings)
  let peer: Deployment | undefined
  try {
    if (options.peer !== undefined) peer = await deploy(options.peer, shape, settings)
    await work({ ours, peer })
  } finally {
    await Promise.all([ours.close(), peer?.close()])
  }
}

export const median = (values: readonly number[]): number => quantiles(values).median

/**
 * Applies the same load to muster, the peer and the baseline in turn, and reports the medians. Returns muster's rate.
 * @param bare the steps of the same work without muster; in series, their times add up
 */
export function compare(
  label: string,
  { ours, peer }: Sides,
  probeOf: (deployment: Deployment) => Probe,
  bare: readonly Probe[] = [],
): number {
  const ourProbe = probeOf(ours)
  const peerProbe = peer && probeOf(peer)
  for (const probe of [ourProbe, peerProbe, ...bare]) probe?.(warmUp)
  const measured = Array.from({ length: rounds }, (_, round) => {
    // A program finishes its garbage collection and its writes during the next turn, so the order alternates.
    const peerFirst = round % 2 === 1 ? peerProbe?.(1) : undefined
    const cpu = ours.cpuSeconds()
    const rate = ourProbe(1)
    const micros = ((ours.cpuSeconds() - cpu) * 1e6) / rate
    const peerRate = peerFirst ?? peerProbe?.(1) ?? 0
    return { rate, micros, peer: peerRate, bare: 1 / bare.reduce((sum, step) => sum + 1 / step(1), 0) }
  })
  const medianOf = (key: keyof (typeof measured)[number]): number => median(measured.map(one => one[key]))
  comparisonRow({
    label,
    unit: '/s',
    ours: medianOf('rate'),
    cpuMicros: medianOf('micros'),
    ...(peer !== undefined && { peer: { value: medianOf('peer'), ratios: measured.map(one => one.rate / one.peer) } }),
    ...(bare.length > 0 && { bare: medianOf('bare') }),
  })
  return medianOf('rate')
}

/** Times the same work of muster, the peer and the baseline in turn, after one round of warm-up. Times are in ms. */
export async function compareTimes<Side>(
  label: string,
  { ours, peer }: { readonly ours: Side; readonly peer: Side | undefined },
  time: (side: Side, round: number) => Promise<number>,
  bare?: () => Promise<number>,
  count = rounds,
): Promise<void> {
  const measured: Record<'ours' | 'peer' | 'bare', number>[] = []
  for (let round = 0; round <= count; round++)
    measured.push({
      ours: await time(ours, round),
      peer: peer === undefined ? 0 : await time(peer, round),
      bare: (await bare?.()) ?? 0,
    })
  measured.shift()
  const medianOf = (key: keyof (typeof measured)[number]): number => median(measured.map(one => one[key]))
  comparisonRow({
    label,
    unit: ' ms',
    ours: medianOf('ours'),
    ...(peer !== undefined && { peer: { value: medianOf('peer'), ratios: measured.map(one => one.peer / one.ours) } }),
    ...(bare !== undefined && { bare: medianOf('bare') }),
  })
}

/**
 * Reports the resident memory of one process of muster and of the peer.
 * @param bare the baseline in MB
 */
export function compareMemory(
  label: string,
  sides: Sides,
  pidOf: (deployment: Deployment) => number,
  bare?: number,
): void {
  const ours = residentMegabytes(pidOf(sides.ours))
  const peer = sides.peer && residentMegabytes(pidOf(sides.peer))
  comparisonRow({
    label,
    unit: ' MB',
    ours,
    ...(peer !== undefined && { peer: { value: peer, ratios: [ours / peer] } }),
    ...(bare !== undefined && { bare }),
  })
}
