/** The alternative to cloud auto-join, as given in diagnostics and in docs/reference/consul.md. */
export const insteadOfCloudJoin =
  'use a DNS name that resolves to the servers, list their addresses, or have a script write them to a file in this directory, '
  + 'as {"retry_join": [...]}'

/** A key from another Consul version that muster rejects: why, and what to write instead. */
export interface UnsupportedKey {
  readonly why: string
  readonly hint: string
}

const cloud: UnsupportedKey = { why: 'cloud auto-join is not supported', hint: insteadOfCloudJoin }

/** Top-level keys that only Consul before 1.0 accepted. Simple renames are schema aliases instead. */
const topLevelKeys: ReadonlyMap<string, UnsupportedKey> = new Map([
  ['retry_join_ec2', cloud],
  ['retry_join_gce', cloud],
  ['retry_join_azure', cloud],
  [
    'advertise_addrs',
    {
      why: 'Consul 1.0 removed it',
      hint: 'write the address into "advertise_addr" or "advertise_addr_wan", and ports into "ports"',
    },
  ],
  ['dogstatsd_addr', { why: 'Consul 1.0 moved it', hint: 'write it inside "telemetry"' }],
  ['dogstatsd_tags', { why: 'Consul 1.0 moved it', hint: 'write it inside "telemetry"' }],
])

/** Explains an unknown top-level key. Returns undefined if no Consul version has it either. */
export const unsupportedKey = (key: string): UnsupportedKey | undefined => topLevelKeys.get(key.toLowerCase())
