/** Which kind of agent the settings describe. */
export interface Mode {
  readonly server: boolean
  /**
   * The catalog's storage engine. `none`: a client agent, which queries servers. `etcd`: this server runs its own etcd
   * member, or is waiting to. `external`: a separately managed etcd.
   */
  readonly engine: 'memory' | 'lmdb' | 'etcd' | 'external' | 'none'
  /** No role is configured: the agent runs as a single server, and becomes a client agent when it joins others. */
  readonly hasNoRole: boolean
  readonly bootstrap: boolean
  readonly bootstrapExpect: number
}

/** Whether the catalog is stored only in this process, and so is available as soon as the agent starts. */
export const isSingleServer = ({ engine }: Pick<Mode, 'engine'>): boolean => engine === 'memory' || engine === 'lmdb'

export interface Consent {
  readonly dev: boolean
  /** The operator's consent to ports that admit other machines without a credential. `dev` implies it. */
  readonly insecure: boolean
}

/** Whether the operator accepts that other machines get in without a credential. */
export const hasConsent = ({ insecure, dev }: Consent): boolean => insecure || dev
