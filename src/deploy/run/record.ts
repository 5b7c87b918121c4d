import type { AgentGroup } from '../../model/fleet-status.js'
import type { HostComparison } from '../checkout/compare-host.js'
import type { Access, Failure } from '../copy/index.js'
import type { Loss } from '../plan/losses.js'
import type { DriftedFile, Host } from '../plan/types.js'
import type { Stages } from '../stages/batches.js'

/** `rejected`, `drift` and `would-lose-names` have stopped before a copy, and the last two during a stage. */
export type Outcome = 'passed' | 'planned' | 'rejected' | 'drift' | 'would-lose-names' | 'failed' | 'needs-restart'

/** `pending` has not been contacted. `copied` has the files, and is not verified. */
export type HostState =
  | 'pending'
  | 'skipped'
  | 'no-directory'
  | 'copying'
  | 'copy-failed'
  | 'copied'
  | 'needs-restart'
  | 'failed'
  | 'verified'

export const isTouched = (state: HostState | undefined): boolean =>
  state !== undefined && state !== 'pending' && state !== 'skipped' && state !== 'no-directory'

/** What a deployment has found and done so far. It outlives an error or an interrupt. */
export class DeploymentRecord {
  commit = ''
  access: Access | undefined
  hosts: readonly Host[] = []
  /** Those that have started, and those that remain. */
  stages: Stages = []
  losses: readonly Loss[] = []
  /** The agents without a directory that are not running, and so miss the commit. */
  absent: readonly string[] = []
  /** Only in a dry run. */
  comparisons: readonly HostComparison[] = []
  /** The hosts that a dry run expects to need a restart. */
  readonly restarts = new Set<string>()
  readonly states = new Map<string, HostState>()
  readonly drift = new Map<string, readonly DriftedFile[]>()
  readonly failures = new Map<string, Failure>()
  readonly #unverified = new Map<string, AgentGroup>()

  get unverified(): readonly AgentGroup[] {
    return [...this.#unverified.values()]
  }

  /** Whether a copy has started. */
  get hasCopied(): boolean {
    return [...this.states.values()].some(isTouched)
  }

  hostsIn(state: HostState): readonly string[] {
    return [...this.states.keys()].filter(host => this.states.get(host) === state)
  }

  /** Returns what was not known yet. */
  addUnverified(groups: readonly AgentGroup[]): readonly AgentGroup[] {
    const added = []
    for (const group of groups) {
      const key = `${group.Code} ${group.Message}`
      const known = this.#unverified.get(key)?.Nodes
      const Nodes = group.Nodes.filter(node => known?.includes(node) !== true)
      if (known === undefined || Nodes.length > 0) added.push({ ...group, Nodes })
      this.#unverified.set(key, { ...group, Nodes: [...(known ?? []), ...Nodes] })
    }
    return added
  }
}
