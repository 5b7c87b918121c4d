import { randomUUID } from 'node:crypto'
import type { EnrollContext, EnrollRequest } from '../../../src/acl/store/commands/enroll.js'
import type { JoinTokenRequest } from '../../../src/acl/store/commands/join-token.js'
import { enroll, putJoinToken } from '../../../src/acl/store/index.js'
import { memberAlive, type Catalog } from '../../../src/catalog/index.js'
import { MusterError } from '../../../src/lib/errors.js'
import { now, run } from './requests.js'

const ca = 'the CA'

export const joinTokenRequest = (overrides: Partial<JoinTokenRequest> = {}): JoinTokenRequest => {
  const hash = overrides.hash ?? randomUUID()
  const scope = { node: '', nodePrefix: '', services: [], ephemeral: false, uses: 0 }
  return { id: hash.slice(0, 12), hash, ca, description: '', server: false, ...scope, ...overrides }
}

/** Creates a join token, and returns what a machine needs of it. */
export async function addJoinToken(catalog: Catalog, overrides: Partial<JoinTokenRequest> = {}, time = now) {
  const request = joinTokenRequest(overrides)
  await run(catalog, putJoinToken(request, time))
  return { id: request.id, hash: request.hash, server: request.server }
}

export const newSecrets = () => ({
  agent: randomUUID(),
  config_file_service_registration: randomUUID(),
  dns: randomUUID(),
})

export const newMachine = (node: string) => ({
  node,
  nodeId: randomUUID() as string,
  datacenter: 'dc1',
  probeKey: randomUUID() as string,
  secrets: newSecrets(),
})

export type TestMachine = ReturnType<typeof newMachine> & { readonly address?: string }

export const defaultAddress = '192.0.2.1'

/** Returns `new`, `repeated`, or the code of the rejection, which must have changed nothing. */
export async function tryEnroll(
  catalog: Catalog,
  machine: TestMachine,
  { hash, server }: Pick<EnrollRequest, 'hash' | 'server'>,
  context: Partial<EnrollContext> = {},
): Promise<string> {
  const { revision } = catalog
  try {
    const command = enroll(
      { address: defaultAddress, ...machine, hash, server },
      { ca, isSecondary: false, now, ...context },
    )
    return (await run(catalog, command)).isNew ? 'new' : 'repeated'
  } catch (error) {
    if (!(error instanceof MusterError) || catalog.revision !== revision) throw error
    return error.code
  }
}

export async function addMember(catalog: Catalog, machine: TestMachine, server = false) {
  const { node, nodeId, probeKey, address = defaultAddress } = machine
  const ports = { raft: 0, lan: 8301, wan: 0 }
  const info = { id: nodeId, name: node, datacenter: 'dc1', address, wanAddress: address, ports, build: '1', server }
  await run(catalog, memberAlive({ info, tags: {}, probeKey }))
}

export const hasTokens = (catalog: Catalog, { secrets }: TestMachine): boolean =>
  Object.values(secrets).some(secret => catalog.tokens.withSecret(secret) !== undefined)
