import { isMaintenanceCheck, serfHealthCheckId } from '../../model/catalog/health.js'
import type { Change } from '../../model/changes.js'
import { decodeCheck, decodeNode, decodeService } from '../entry-codec.js'
import { keyComponents, nodeKey, serviceKey } from '../keys.js'
import { nodeNamed } from '../named-node.js'
import type { Check } from '../types.js'
import { actionOnMember, serviceNames } from './node-changes.js'
import { changedFields, isDeleted, renameDetails, written, type PlannedRows } from './planned-rows.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

const serviceFieldNames = serviceFields.fields.map(({ key }) => key)

/** A service that goes with its node has no change of its own. */
export function serviceChange(plan: PlannedRows, key: string): Change | readonly Change[] | undefined {
  const after = plan.values.get(key)?.service ?? written(plan, key, decodeService)
  const before = plan.state.services.withKey(key)
  const service = after ?? before
  if (service === undefined || (after === undefined && isDeleted(plan, nodeKey(service.node)))) return undefined
  const change: Change = {
    Kind: 'service',
    Action: before === undefined ? 'registered' : after === undefined ? 'deregistered' : 'updated',
    Node: service.node,
    Service: service.name,
    ServiceID: service.id,
    Detail: before && after && changedFields(before, after, serviceFieldNames),
  }
  if (before === undefined || before.name === service.name) return change
  return [
    { ...change, Action: 'deregistered', Service: before.name, Detail: renameDetails.from },
    { ...change, Action: 'registered', Detail: renameDetails.to },
  ]
}

/** Only a check's status counts, not its output or definition. */
export function checkChange(plan: PlannedRows, key: string): Change | readonly Change[] | undefined {
  const after = written(plan, key, decodeCheck)
  const [node = '', id = ''] = after === undefined ? keyComponents(key) : [after.node, after.id]
  const before = plan.state.checks.get(node, id)
  if (before === undefined || after === undefined || before.serviceId === after.serviceId)
    return statusChange(plan, before, after)
  // The check has moved to another service.
  return [statusChange(plan, before, undefined), statusChange(plan, undefined, after)].flatMap(change => change ?? [])
}

function statusChange(plan: PlannedRows, before: Check | undefined, after: Check | undefined): Change | undefined {
  const check = after ?? before
  if (check === undefined || before?.status === after?.status || isImplied(plan, check, before === undefined))
    return undefined
  const { id } = check
  const owner =
    check.serviceId === ''
      ? { Node: check.node, Services: serviceNames(plan.state, check.node) }
      : { Node: check.node, Service: check.serviceName, ServiceID: check.serviceId }
  if (isMaintenanceCheck(id))
    return { Kind: 'maintenance', Action: after ? 'enabled' : 'disabled', ...owner, ID: id, Detail: after?.notes }
  return {
    Kind: 'check',
    Action: after?.status ?? 'deregistered',
    Previous: before?.status ?? 'none',
    ...owner,
    ID: id,
    Name: check.name,
    Detail: after?.status === 'passing' ? undefined : after?.output,
  }
}

/** Whether the change of the check's service, node or member covers it. */
function isImplied(plan: PlannedRows, { node, id, serviceId }: Check, isNew: boolean): boolean {
  if (isDeleted(plan, nodeKey(node))) return true
  if (serviceId !== '') {
    const comesWithService = isNew && plan.state.services.get(node, serviceId) === undefined
    return comesWithService ? !isMaintenanceCheck(id) : isDeleted(plan, serviceKey(node, serviceId))
  }
  const owner = written(plan, nodeKey(node), decodeNode) ?? nodeNamed(plan.state, node)
  return id === serfHealthCheckId && actionOnMember(plan, owner?.id ?? '') !== undefined
}
