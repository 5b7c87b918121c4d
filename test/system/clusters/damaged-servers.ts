import path from 'node:path'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import { asOperator, read } from './enrolling-cluster.js'

export interface ListedProblem {
  readonly Code: string
  readonly Severity: string
  readonly Subject: string
  readonly Remedy: string
}

export const etcdDataOf = (server: ClusterAgent): string => path.join(server.dataDir, 'etcd', 'data')

export const differences = async (server: ClusterAgent): Promise<readonly ListedProblem[]> =>
  (await read<ListedProblem[]>(server, '/v1/agent/problems')).filter(({ Code }) => Code === 'etcd-data-differs')

export const untilDifference = (server: ClusterAgent): Promise<ListedProblem> =>
  until(`${server.name} lists a difference`, async () => (await differences(server))[0])

export const untilValue = (server: ClusterAgent, key: string, value: string): Promise<boolean> =>
  until(`${server.name} serves ${value}`, async () => (await asOperator(server, 'kv get', key)).out.trim() === value)
