import PQueue from 'p-queue'
import { enroll, unknownJoinToken } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { FairLimiter } from '../../lib/async/fair-limiter.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { EncryptionKey } from '../../lib/tls/index.js'
import type { ClusterSettings, EnrollmentGrant } from '../../model/acl/enrollment.js'
import { joinSecretHash } from '../../model/acl/join-string.js'
import { lanAddress } from '../addresses.js'
import { readMessage, type EnrollmentHandler } from '../rpc/index.js'
import type { ServerInfo } from '../types.js'
import { enrollmentRequest, type EnrollmentRequest } from './messages.js'

export interface EnrollmentHandlerDeps {
  readonly catalog: Pick<Catalog, 'loaded' | 'joinTokens' | 'barrier' | 'execute'>
  readonly settings: ClusterSettings
  /**
   * Returns the primary encryption key.
   * @throws MusterError if this server cannot enroll machines
   */
  readonly key: () => EncryptionKey
  readonly servers: () => readonly ServerInfo[]
  readonly clock: Clock
  readonly log: Logger
}

/** Attempts per second with a token that this server does not know. The address with the most is rejected first. */
export const unknownTokenLimit = { rate: 5, burst: 20 }
/** Requests with a known token that may wait for their transaction. */
export const maxWaitingEnrollments = 128

/** Returns a server's handler for enrollments. Anyone may call it, and only the join token authorizes the caller. */
export function enrollmentHandler(deps: EnrollmentHandlerDeps): EnrollmentHandler {
  const { catalog, clock, log } = deps
  const limiter = new FairLimiter(clock, unknownTokenLimit)
  // One at a time, since each counts a use of its token, and would conflict with the others.
  const queue = new PQueue({ concurrency: 1 })
  const rejections = new DeduplicatingLog(log, clock)
  const handle = async (body: unknown, address: string): Promise<EnrollmentGrant> => {
    const request = readMessage('the request to enroll', enrollmentRequest, body)
    const hash = joinSecretHash(request.secret)
    deps.key()
    if (!catalog.loaded) throw new MusterError('NOT_READY', 'this server has not joined its cluster', { status: 503 })
    if (catalog.joinTokens.named(hash) === undefined) {
      if (limiter.take(address) > 0) throw busy(`there were too many attempts with unknown join tokens from ${address}`)
      // Another server may have just created it.
      await catalog.barrier()
      if (catalog.joinTokens.named(hash) === undefined) throw unknownJoinToken()
    }
    assertDatacenter(request, deps.settings)
    if (queue.size >= maxWaitingEnrollments) throw busy('too many machines are enrolling at once')
    return queue.add(() => grant(deps, request, hash, address))
  }
  return (body, address) =>
    handle(body, address).catch((error: unknown) => {
      const fields = { caller: address, reason: errorMessage(error) }
      rejections.log('warn', 'rejected an enrollment', errorCode(error) ?? '', fields)
      throw error
    })
}

async function grant(
  { catalog, settings, key: currentKey, servers, clock, log }: EnrollmentHandlerDeps,
  request: EnrollmentRequest,
  hash: string,
  address: string,
): Promise<EnrollmentGrant> {
  const { datacenter, primaryDatacenter } = settings
  const key = currentKey()
  const context = { ca: key.servers.publicKey, isSecondary: datacenter !== primaryDatacenter, now: clock.now() }
  const cause = { reason: `enrolled with the join token ${catalog.joinTokens.named(hash)?.id ?? ''}`, address }
  const command = enroll({ ...request, hash, datacenter, address }, context)
  const { token, isNew } = (await catalog.execute(command, cause)).result
  const { node, nodeId: id } = request
  if (isNew) log.info('enrolled a machine', { node, id, server: token.server, caller: address, through: token.id })
  return { ...settings, key: token.server ? key.text : key.joinKey, servers: servers().map(lanAddress) }
}

function assertDatacenter({ datacenter: configured }: EnrollmentRequest, { datacenter }: ClusterSettings): void {
  if (configured === '' || configured === datacenter) return
  const message = `the join token is for the datacenter ${datacenter}, but this agent is configured for ${configured}`
  throw new MusterError('CLUSTER_WRONG_DATACENTER', message, {
    status: 403,
    hint: 'correct or remove its "datacenter" setting',
  })
}

const busy = (message: string): MusterError =>
  new MusterError('ENROLL_BUSY', message, { status: 429, hint: 'try again in a few seconds' })
