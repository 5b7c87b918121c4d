// The two headers by which a response says that its data is old, for responses that an agent passes on.

/** Returns the milliseconds since the last contact with a leader, unless one is known. */
export function leaderlessFor(header: (name: string) => string | undefined): { readonly leaderlessMs?: string } {
  const leaderlessMs = header('X-Consul-Knownleader') === 'false' ? header('X-Consul-Lastcontact') : undefined
  return leaderlessMs === undefined ? {} : { leaderlessMs }
}

export const leaderlessHeaders = (leaderlessMs: string | undefined): readonly string[] =>
  leaderlessMs === undefined ? [] : ['X-Consul-Knownleader', 'false', 'X-Consul-Lastcontact', leaderlessMs]
