/**
 * muster's own version, as `muster version`, `muster members` and `/v1/agent/self` (`MusterVersion`) give it. Held
 * equal to package.json by a test.
 */
export const version = '0.2.0'

/** The Consul release whose HTTP API, DNS names and config keys this version speaks. */
export const consulCompatibility = '1.10'

/**
 * The Consul version that the API reports. Clients derive features from it, and some, such as consul-esm, refuse to
 * work with an older one.
 */
export const apiVersion = `${consulCompatibility}.0`

/**
 * The tag `build` of a member, which Consul writes as `version:revision`. Nomad and others judge by the version what an
 * agent can do, so that is the API's, and muster's own stands in the place of the revision.
 */
export const buildTag = (build: string): string => `${apiVersion}:${build}`

/** The version that such a tag tells people: muster's own, and of one of Consul's agents Consul's. */
export function buildOf(tag: string): string {
  const [consul = '', revision = ''] = tag.split(':')
  return revision.includes('.') ? revision : consul
}
