/** The response of `PUT /v1/agent/end-maintenance`. */
export interface EndMaintenanceResult {
  /** `unregistered` and `unready` leave the maintenance mode on. With `unsynced`, it has ended on the agent only. */
  readonly State: 'served' | 'unregistered' | 'unready' | 'unsynced'
  /** For `unready`: some of the checks that have not succeeded, as far as the caller may read them. */
  readonly Checks: readonly {
    readonly CheckID: string
    readonly Type: string
    readonly Status: string
    readonly Output: string
    readonly Reason: 'status' | 'no-result' | 'latest-run'
  }[]
}
