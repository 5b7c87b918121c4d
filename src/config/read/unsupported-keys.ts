import { execHint } from '../../auto-join/index.js'

/** A key from another Consul version that muster rejects: why, and what to write instead. */
export interface UnsupportedKey {
  readonly reason: string
  readonly hint: string
}

const cloud = (hint: string): UnsupportedKey => ({ reason: 'Consul 1.0 replaced it with "retry_join"', hint })

/** Top-level keys that only Consul before 1.0 accepted. Simple renames are schema aliases instead. */
const topLevelKeys: ReadonlyMap<string, UnsupportedKey> = new Map([
  ['retry_join_ec2', cloud('write an entry such as "provider=aws tag_key=KEY tag_value=VALUE"')],
  ['retry_join_gce', cloud('write an entry such as "provider=gce tag_value=TAG"')],
  ['retry_join_azure', cloud(execHint)],
  [
    'advertise_addrs',
    {
      reason: 'Consul 1.0 removed it',
      hint: 'write the address into "advertise_addr" or "advertise_addr_wan", and ports into "ports"',
    },
  ],
  ['dogstatsd_addr', { reason: 'Consul 1.0 moved it', hint: 'write it inside "telemetry"' }],
  ['dogstatsd_tags', { reason: 'Consul 1.0 moved it', hint: 'write it inside "telemetry"' }],
])

/** Explains an unknown top-level key. Returns undefined if no Consul version has it either. */
export const unsupportedKey = (key: string): UnsupportedKey | undefined => topLevelKeys.get(key.toLowerCase())
