import { quantiles } from './row.js'

/** Turns are many and short: a shared machine changes its speed within seconds, so only neighbours compare. */
const turns = 25
const seconds = 1
/** Seconds before the first turn: V8 compiles anew for some seconds what is called often. */
const warmUp = 4

/** Puts a load on a server for so many seconds, and gives its answers a second. */
type Load = (seconds: number) => number

/**
 * Loads muster and a bare server in turns. Gives the median rates, and muster's share of the bare rate turn by turn, as
 * a text with its median and its spread.
 */
export function inTurns(ours: Load, bare: Load): { ours: number; bare: number; share: string } {
  ours(warmUp)
  bare(warmUp)
  const pairs = Array.from({ length: turns }, () => ({ ours: ours(seconds), bare: bare(seconds) }))
  const shares = pairs.map(pair => Math.round((100 * pair.ours) / pair.bare))
  return {
    ours: quantiles(pairs.map(pair => pair.ours)).median,
    bare: quantiles(pairs.map(pair => pair.bare)).median,
    share: `${quantiles(shares).median}%, turns from ${Math.min(...shares)} to ${Math.max(...shares)}%`,
  }
}
