import type { SourceInput } from '../../src/config/index.js'
import { readEncryptionKey } from '../../src/lib/tls/index.js'
import type { AgentEnrollment } from '../../src/model/acl/enrollment.js'
import { newSecrets } from '../acl/store/enrollments.js'
import { testKeys } from '../support/identity.js'

export const newEnrollment = (server = false): AgentEnrollment => ({
  node: 'host-1',
  server,
  key: server ? testKeys.one : readEncryptionKey(testKeys.one).joinKey,
  secrets: newSecrets(),
  address: '10.0.1.5',
  servers: ['10.0.1.1:8301'],
  datacenter: 'east',
  primaryDatacenter: 'east',
  domain: 'consul.',
  defaultPolicy: 'deny',
  downPolicy: 'extend-cache',
  enableKeyListPolicy: false,
  enableTokenReplication: false,
})

/** A machine on which only this data directory has an enrollment. */
export function enrolledIn(dataDir: string, server = false): Partial<SourceInput> {
  const enrollment = newEnrollment(server)
  return {
    interfaces: () => [{ name: 'eth0', address: enrollment.address, family: 4 }],
    history: one => ({ etcd: false, role: undefined, ...(one === dataDir && { enrollment }) }),
  }
}
