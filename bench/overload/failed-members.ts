import type { Cluster } from '../../test/support/cluster.js'

/** Returns the client agents that any server has logged as failed. */
export function failedMembers({ servers, clients }: Cluster): readonly string[] {
  const lines = servers.flatMap(({ output }) => output.split('\n')).filter(line => line.includes('new=failed'))
  return clients.map(({ name }) => name).filter(name => lines.some(line => line.includes(`=${name} `)))
}
