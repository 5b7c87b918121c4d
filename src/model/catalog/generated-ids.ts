// The IDs of the checks that are written inside a service without one: `service:ID`, or `service:ID:N` for several.

const prefix = 'service:'

/** A generated ID depends on the position of the check, so it changes when another check is added or removed. */
export function isGeneratedId(checkId: string, serviceId: string): boolean {
  const start = prefix + serviceId
  return checkId.startsWith(start) && /^(?::\d+)?$/.test(checkId.slice(start.length))
}

/**
 * Returns the ID of the check that a report for an unknown ID reaches. A second check renames `service:ID`, so that ID
 * also means the service's only TTL check, unless the check has an ID of its own.
 */
export function renamedTtlCheck(
  unknownId: string,
  checksOf: (serviceId: string) => readonly { readonly id: string; readonly type: string }[],
): string | undefined {
  const serviceId = unknownId.slice(prefix.length)
  if (!unknownId.startsWith(prefix) || serviceId === '') return undefined
  const [check, ...others] = checksOf(serviceId).filter(({ type }) => type === 'ttl')
  return check !== undefined && others.length === 0 && isGeneratedId(check.id, serviceId) ? check.id : undefined
}
