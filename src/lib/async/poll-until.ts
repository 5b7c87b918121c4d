import type { Clock } from './clock.js'
import { pause } from './pause.js'

/** Checks `condition` now and then every `poll` ms. Resolves to false if it is still false after `limit` ms. */
export async function pollUntil(
  clock: Clock,
  { limit, poll }: { readonly limit: number; readonly poll: number },
  condition: () => boolean,
): Promise<boolean> {
  const deadline = clock.monotonic() + limit
  while (!condition()) {
    if (clock.monotonic() >= deadline) return false
    await pause(clock, poll)
  }
  return true
}
