/** Polls `probe` until it returns true, ignoring errors. Resolves with the elapsed ms. */
export async function timeUntil(probe: () => Promise<boolean>, intervalMs = 2): Promise<number> {
  const startedAt = performance.now()
  for (;;) {
    if (await probe().catch(() => false)) return performance.now() - startedAt
    if (performance.now() - startedAt > 120_000) throw new Error('two minutes passed in vain')
    await new Promise(resolve => setTimeout(resolve, intervalMs))
  }
}
