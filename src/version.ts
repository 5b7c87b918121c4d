/**
 * muster's version, as reported by `muster version`, `muster members` and `/v1/agent/self` (`MusterVersion`). A test
 * checks that it matches package.json.
 */
export const version = '0.8.0'

/** The oldest release whose agents can share a cluster with this version. */
export const previousRelease = '0.8.0'

const rankOf = (build: string): number => {
  const [major = NaN, minor = NaN] = build.split('.', 2).map(part => Number.parseInt(part, 10))
  return major * 1e6 + minor
}
const previousRank = rankOf(previousRelease)

/** Whether an agent's version is older than {@link previousRelease}. No other code compares the versions of agents. */
export const isOutdated = (build: string): boolean => rankOf(build) < previousRank

/** What to do about an agent that is older than {@link previousRelease}. */
export const outdatedRemedy = `upgrade that agent; if servers are still that old, upgrade all agents to ${previousRelease} first, or stop all agents and upgrade them together`

/** The oldest Consul release whose HTTP API, DNS names and config keys this version implements. */
export const consulCompatibility = '1.10'

/** The Consul version that agents report to each other, whatever their `consul_version`. */
export const apiVersion = `${consulCompatibility}.0`

/**
 * Returns a member's `build` tag, which in Consul is `version:revision`. Nomad and others infer features from the
 * version, so it is the API version, and muster's version replaces the revision.
 */
export const buildTag = (build: string): string => `${apiVersion}:${build}`

/** Returns the version to display for a `build` tag: muster's version, or Consul's for a Consul agent. */
export function buildOf(tag: string): string {
  const [consul = '', revision = ''] = tag.split(':')
  return revision.includes('.') ? revision : consul
}
