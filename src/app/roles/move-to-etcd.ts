import fs from 'node:fs'
import path from 'node:path'
import type { Catalog } from '../../catalog/index.js'
import {
  abandonBootstrap,
  registerSecondServerHandler,
  decideToBootstrap,
  type ServerInfo,
} from '../../cluster/index.js'
import { assertRoleSupported } from '../../config/index.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import { etcdVersion, isListenable, maxRequestBytes } from '../../store/etcd/supervisor/index.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { supports } from '../../lib/platform/index.js'
import { storeFolder } from '../startup/data-dir.js'
import { moveMarker } from '../startup/role-file.js'
import type { RoleDeps } from './role.js'
import { selfServer } from '../cluster/self-info.js'

type SecondServerDeps = Pick<
  RoleDeps,
  'config' | 'settings' | 'nodeId' | 'rpc' | 'moveFailures' | 'restart' | 'clock' | 'log'
> & { readonly catalog: Catalog }

/** Time for the response to be sent before the agent restarts. */
const responseDelayMs = 100

/**
 * Lets a second server join a single server: the agent restarts in place as the first member of a cluster and
 * imports its LMDB store into etcd. The decision is persisted first, so a killed agent completes the move at its next
 * start. Servers that cannot do this reject the caller with the reason.
 */
export function acceptSecondServer(deps: SecondServerDeps): void {
  const { settings, nodeId, rpc, clock, restart } = deps
  const log = deps.log.child('cluster')
  try {
    if (settings.engine === 'lmdb') abandonBootstrap(settings.dataDir)
  } catch (error) {
    log.warn('cannot clear the record of an incomplete bootstrap', { error: errorMessage(error) })
  }
  const rejections = new DeduplicatingLog(log, clock)
  const move = async (joiner: ServerInfo): Promise<void> => {
    await checkCanMove(deps)
    decideToBootstrap(settings.dataDir, nodeId)
    replaceFileSync(moveMarker(settings.dataDir), '')
    log.info('a second server is joining; restarting to move the catalog to etcd', { server: joiner.name })
    clock.after(responseDelayMs, restart)
  }
  let moving: Promise<void> | undefined
  registerSecondServerHandler(
    rpc.server,
    () => selfServer(settings, nodeId, rpc.server),
    joiner =>
      (moving ??= move(joiner).catch((cause: unknown) => {
        moving = undefined
        const reason = errorMessage(cause)
        const hint = cause instanceof MusterError ? (cause.hint ?? '') : ''
        rejections.log('warn', 'another server cannot join', reason, { server: joiner.name, reason, remedy: hint })
        const message = `server ${settings.nodeName} cannot accept another server: ${reason}`
        throw new MusterError('CLUSTER_JOIN_FAILED', message, { hint, cause })
      })),
    deps.catalog,
  )
}

/** Rejects with anything that would stop the agent from serving again after the restart. */
async function checkCanMove({ settings, config, catalog, moveFailures }: SecondServerDeps): Promise<void> {
  if (settings.engine === 'external')
    throw joinError('it uses an external etcd', 'give all servers the same store.etcd')
  assertRoleSupported({ engine: 'etcd' })
  if (settings.dev) throw joinError('it runs with -dev', 'start it with -server -bootstrap and a -data-dir')
  if (settings.hasNoRole) throw joinError('it is not configured as a server', 'restart it with -server -bootstrap')
  const failure = moveFailures.blocking
  if (failure !== undefined) throw joinError(`its move to etcd failed: ${failure.cause}`, failure.remedy)
  const { settings: next, diagnostics } = config.preview({ etcd: true, role: 'server' })
  if (next === undefined) {
    const { message = '', hint = '' } = diagnostics.find(({ severity }) => severity === 'error') ?? {}
    throw joinError(`its configuration is not valid for a cluster: ${message}`, hint)
  }
  await etcdVersion(next.etcd.program)
  const raft = hostPort(next.bindAddr, next.ports.server)
  if (!(await isListenable(raft))) throw joinError(`its Raft address ${raft} is in use`, 'set another ports.server')
  const { size } = fs.statSync(path.join(settings.dataDir, storeFolder, 'data.mdb'))
  if (size > next.etcd.quotaBytes)
    throw joinError(`its store of ${size} bytes exceeds store.etcd.quota`, 'raise store.etcd.quota')
  for (const { key, value } of catalog.kv.below('')) {
    if (value.length < maxRequestBytes) continue
    const description = `its key ${JSON.stringify(key)} has ${value.length} bytes`
    throw joinError(
      `${description}, and etcd accepts fewer than ${maxRequestBytes}`,
      'delete the key, or make it smaller',
    )
  }
}

const joinError = (reason: string, hint: string): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', reason, { hint })

/** Logs that a configured single server could not accept a second one because the etcd program is missing. */
export function logIfEtcdMissing({ settings, log }: Pick<RoleDeps, 'settings' | 'log'>): void {
  const { engine, hasNoRole, etcd } = settings
  if (engine !== 'lmdb' || hasNoRole || !supports('cluster-server')) return
  const folders = etcd.program.includes('/') ? ['.'] : (process.env.PATH ?? '').split(path.delimiter)
  if (folders.some(folder => fs.existsSync(path.resolve(folder, etcd.program)))) return
  log.child('cluster').info('etcd is not installed; other servers cannot join until it is', { program: etcd.program })
}
