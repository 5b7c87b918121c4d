/** Decides every random choice of the tests: `TEST_SEED`, which `npm run test:long` draws and prints. */
export const testSeed = Number(process.env.TEST_SEED ?? 1)
if (!Number.isInteger(testSeed)) throw new Error(`TEST_SEED must be an integer, found "${process.env.TEST_SEED}"`)

/** Replaces `Math.random`. Each has its own sequence, so a test does not depend on those that ran before it. */
export const newRandom = (): (() => number) => seeded(testSeed)

/** Returns a seeded generator of random numbers in [0, 1) (mulberry32). */
export function seeded(seed: number): () => number {
  let state = seed | 0
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296
  }
}
