// The `X-Muster-Warning` of an incomplete failover. Templates of other releases parse it, so the text must not change.
const suffix = ' may have instances, but is down or has rejected the token'

export const failoverWarning = (datacenter: string): string => datacenter + suffix

/** Returns the datacenters that the header names. */
export const failedDatacentersIn = (header: string): readonly string[] =>
  header.split(' | ').flatMap(warning => (warning.endsWith(suffix) ? warning.slice(0, -suffix.length) : []))
