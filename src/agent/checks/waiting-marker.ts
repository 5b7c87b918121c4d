import { waitingMarkerPrefix, type CheckStatus } from '../../model/catalog/health.js'
import type { LocalCheck, LocalService } from '../api.js'

/** Creates the check that prevents an instance from becoming healthier before a new check has had its first result. */
export const waitingMarker = ({ definition, origin }: LocalService, status: CheckStatus): LocalCheck => ({
  id: waitingMarkerPrefix + definition.id,
  name: 'Waiting for a new check',
  status,
  notes: '',
  output: 'A new check of this service or its node has not had its first result yet',
  serviceId: definition.id,
  serviceName: definition.name,
  serviceTags: definition.tags,
  type: 'waiting',
  definition: undefined,
  origin,
})
