import type { NodeJson, ServiceJson, CheckJson } from '../../model/api/catalog.js'
import { isGood } from '../../model/queries/select.js'
import type { ApiAddresses } from '../services/service-address.js'

/** What a drain reads of an instance. */
export interface HealthRow {
  readonly Node: Pick<NodeJson, 'Node'> & ApiAddresses
  readonly Service: Pick<ServiceJson, 'ID' | 'Priority'> & ApiAddresses
  readonly Checks: readonly Pick<CheckJson, 'CheckID' | 'Status'>[]
}

export const isHealthy = ({ Checks }: Pick<HealthRow, 'Checks'>, onlyPassing: boolean): boolean =>
  Checks.every(({ Status }) => isGood({ status: Status }, onlyPassing))
