import type { Container } from './container.js'

/**
 * Corrects the health of a container that has outlived its engine. With live-restore, Docker resets it to `starting`
 * until the next probe. The log of probes survives only as far as it was on disk, so the agent's previous inspection
 * takes precedence.
 * @param known the previous inspection
 */
export function restoreHealth(found: Container, known: Container | undefined): Container {
  const { health, startedAt } = found
  if (health?.status !== 'starting' || startedAt === 0) return found
  const before = known?.startedAt === startedAt ? known.health : undefined
  const seen = before?.probes.at(-1)?.at ?? 0
  let { status } = before ?? health
  let failures = 0
  for (const { at, hasPassed } of health.probes.filter(probe => probe.at >= startedAt)) {
    failures = hasPassed ? 0 : failures + 1
    if (at <= seen) continue
    if (hasPassed) status = 'healthy'
    else if (status === 'healthy' && failures >= health.retries) status = 'unhealthy'
  }
  const latest = before !== undefined && (health.probes.at(-1)?.at ?? 0) <= seen ? before : health
  return { ...found, health: { ...latest, status } }
}
