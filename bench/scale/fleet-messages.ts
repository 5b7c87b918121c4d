/* What a benchmark and its processes of simulated agents share. */

export const servicesPerAgent = 10

export const agentName = (number: number): string => `agent-${number}`

export const agentToken = (number: number): string => `22222222-0000-4000-8000-${String(number).padStart(12, '0')}`

/** `exit` closes an agent's connections without a leave, as a killed process would. `query` asks every agent's DNS. */
export type FleetCommand =
  | { readonly type: 'start' | 'leave' | 'exit'; readonly agents: readonly number[] }
  | { readonly type: 'query' }
  | { readonly type: 'status' }
  | { readonly type: 'relapses' }
  | { readonly type: 'problem' }

export interface FleetResponse {
  readonly id: number
  /**
   * For `query`, the agents whose DNS had no answer; for `status`, those that know no leader; for `relapses`, those
   * that have lost it more than once since the last such command.
   */
  readonly failures: number
}
