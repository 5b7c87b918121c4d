import { randomUUID } from 'node:crypto'
import { fieldsOf } from '../../common/plain-data.js'
import type { RpcServer } from '../../rpc/index.js'
import { methods, readServer, type EnterAnswer } from '../server-messages.js'
import type { ServerInfo } from '../types.js'
import { directoryFiles } from './files.js'
import { FormationRecord } from './formation-record.js'
import { checkDatacenter, checkMayEnter, entry } from './member-calls.js'

/**
 * Handles join requests on a server that runs no etcd member. The caller is told to retry once `admit` resolves, and
 * receives its error otherwise.
 */
export function answerSecondServer(
  rpc: Pick<RpcServer, 'handle'>,
  self: () => ServerInfo,
  admit: (server: ServerInfo) => Promise<void>,
): void {
  rpc.handle(methods.enter, entry, async (body, caller): Promise<EnterAnswer> => {
    const server = readServer(fieldsOf(body).server)
    checkDatacenter(server, self())
    checkMayEnter(await caller.who(), server)
    await admit(server)
    return { wait: `server ${self().name} is moving its catalog to etcd` }
  })
}

/**
 * Records that this server bootstraps a cluster by itself at its next start with etcd, regardless of other servers.
 * @throws the system error if the record cannot be written
 */
export function decideToBootstrap(dataDir: string, nodeId: string): void {
  FormationRecord.open(directoryFiles(dataDir)).set({
    founding: { promise: { to: nodeId, token: randomUUID() }, decided: true },
    known: [],
    cluster: undefined,
    peerUrl: undefined,
    entering: undefined,
    removed: undefined,
    left: undefined,
  })
}
