import { quantiles } from './row.js'

/** Many short rounds: a shared machine's speed changes within seconds, so only adjacent rounds are comparable. */
const turns = 25
const seconds = 1
/** Warm-up in seconds, during which V8 optimizes hot code. */
const warmUp = 4

/** Loads a server for a number of seconds and returns its responses per second. */
type Load = (seconds: number) => number

/**
 * Loads muster and a baseline server alternately. Returns the median rates, and a string with the median and spread of
 * their ratio per round.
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
