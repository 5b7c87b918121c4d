import type { ServiceData } from '../../catalog/index.js'
import { apiVersion } from '../../version.js'
import type { AgentInfo } from '../types.js'
import { serviceWithDefaults } from '../../model/catalog/service-fields.js'

/** Returns the `consul` service that a server registers, or undefined for a client agent. */
export const consulService = ({
  server,
  ports,
}: {
  readonly server: boolean
  readonly ports: Pick<AgentInfo['ports'], 'raft'>
}): Omit<ServiceData, 'node'> | undefined =>
  !server
    ? undefined
    : serviceWithDefaults({
        id: 'consul',
        name: 'consul',
        port: ports.raft,
        meta: {
          version: apiVersion,
          raft_version: '3',
          serf_protocol_current: '2',
          serf_protocol_min: '1',
          serf_protocol_max: '5',
          read_replica: 'false',
          non_voter: 'false',
        },
      })
