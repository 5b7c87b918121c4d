import type { StatedSettings } from './resolve/stated.js'

/** The tokens that an agent uses for its own operations and for requests without a token. */
export type AgentToken = Exclude<keyof Settings['acl']['tokens'], 'initialManagement'>

type Frozen<Value> = Value extends string | number | boolean | undefined
  ? Value
  : string extends keyof Value
    ? Readonly<Record<string, Value[keyof Value]>>
    : { readonly [Key in keyof Value]: Frozen<Value[Key]> }

/**
 * The agent's runtime settings, resolved from defaults, files and flags, and frozen. Keys are the config keys in
 * camelCase; each is documented in schemas/agent.schema.json. `resolve/stated.ts` lists them.
 */
export interface Settings extends Frozen<StatedSettings> {
  /** The addresses of the ports that admit other machines without a credential. */
  readonly insecurePorts: readonly string[]
}

export const deniesByDefault = ({ acl }: Pick<Settings, 'acl'>): boolean => acl.enabled && acl.defaultPolicy === 'deny'

/** Whether ACLs are replicated from another datacenter. */
export const isSecondary = ({
  datacenter,
  primaryDatacenter,
}: Pick<Settings, 'datacenter' | 'primaryDatacenter'>): boolean => datacenter !== primaryDatacenter
