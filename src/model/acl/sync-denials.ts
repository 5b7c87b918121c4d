interface DenialCause {
  readonly kind: 'node' | 'service' | 'check'
  readonly service: string
  readonly reason: string
}

/** Omits the checks whose sync is denied for the same reason as that of their service. */
export function withoutRedundantChecks<Denial>(
  denials: readonly Denial[],
  causeOf: (denial: Denial) => DenialCause,
): readonly Denial[] {
  const keyOf = ({ service, reason }: DenialCause): string => `${service}\n${reason}`
  const ofServices = new Set(denials.map(causeOf).flatMap(cause => (cause.kind === 'service' ? keyOf(cause) : [])))
  return denials.filter(denial => causeOf(denial).kind !== 'check' || !ofServices.has(keyOf(causeOf(denial))))
}
