/* What the agent and `muster init` share. The command writes the file, because the agent's user often may not. */

import { createHmac } from 'node:crypto'

export const initRoute = '/v1/agent/init'

export const initFileName = '10-init.json5'

/** The response of the route: how the agent becomes the first server of a secured cluster. */
export interface InitPlan {
  /** The absolute path of the configuration file. */
  readonly File: string
  /** `missing`: the file is still to be written. `written`: the agent has to restart. `active`: it has restarted. */
  readonly State: 'missing' | 'written' | 'active'
  /** The `bind_addr` for the file; '' if the operator has set it. */
  readonly Bind: string
  /** Whether the file has to enable the web UI. It does not if the operator has decided that. */
  readonly SetsUi: boolean
  /** Where the agent saves snapshots with the file; '' if the operator has turned them off. */
  readonly SnapshotDirectory: string
  /** Whether the file has to name that directory. It does not if the operator has decided that. */
  readonly SetsSnapshots: boolean
  /** The address that the agent advertises with the file. */
  readonly Address: string
  /** The user and group that must be able to read the file; -1 on Windows. */
  readonly Uid: number
  readonly Gid: number
  readonly Warnings: readonly string[]
  /** The result of {@link initProof} once the state is `active`, and otherwise ''. */
  readonly Proof: string
}

/** Shows that the agent with this local credential has the management token already, so that it may receive it. */
export const initProof = (managementToken: string, localCredential: string): string =>
  createHmac('sha256', localCredential).update(managementToken).digest('hex')
