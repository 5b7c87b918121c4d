import { isGood } from '../../model/queries/select.js'
import type { ApiAddresses } from '../services/service-address.js'

/** An entry of `/v1/health/service`. */
export interface HealthRow {
  readonly Node: ApiAddresses & { readonly Node: string }
  readonly Service: ApiAddresses & { readonly ID: string; readonly Priority?: number }
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[]
}

export const isHealthy = ({ Checks }: Pick<HealthRow, 'Checks'>, onlyPassing: boolean): boolean =>
  Checks.every(({ Status }) => isGood({ status: Status }, onlyPassing))
