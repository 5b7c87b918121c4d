/**
 * Polls `probe` until it returns a truthy value, and resolves with it. The interval grows from a few milliseconds, so
 * that polling leaves the CPU to the processes under test. Rejects after `ms` with the description and the last result
 * or error. The default is long enough that only a hang reaches it, even on a busy machine.
 */
export async function until<T>(
  description: string,
  probe: () => T | Promise<T>,
  ms = 120_000,
): Promise<Exclude<T, false | 0 | '' | null | undefined>> {
  const startedAt = performance.now()
  let last: unknown
  for (;;) {
    try {
      const found = await probe()
      if (found) return found as Exclude<T, false | 0 | '' | null | undefined>
      last = found
    } catch (error) {
      last = error
    }
    const waited = performance.now() - startedAt
    if (waited > ms)
      throw new Error(
        `waited ${ms} ms in vain until ${description}; last: ${last instanceof Error ? last.message : JSON.stringify(last)}`,
      )
    await new Promise(resolve => setTimeout(resolve, Math.min(400, Math.max(5, waited / 5))))
  }
}
