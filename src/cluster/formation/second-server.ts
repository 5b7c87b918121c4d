import { randomUUID } from 'node:crypto'
import { fieldsOf } from '../../common/plain-data.js'
import type { RpcServer } from '../../rpc/index.js'
import { methods, readServer, type EnterAnswer } from '../server-messages.js'
import type { ServerInfo } from '../types.js'
import { directoryFiles } from './files.js'
import { FormationRecord } from './formation-record.js'
import { checkDatacenter, checkMayEnter, entry } from './member-calls.js'

/**
 * Handles requests to enter the cluster on a server that runs no etcd member. The caller is told to retry once `admit`
 * has resolved, and receives its error otherwise.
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
 * Records that this server bootstraps a cluster alone at its next start with etcd, whoever else it finds.
 * @throws the system's error when the record cannot be written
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
