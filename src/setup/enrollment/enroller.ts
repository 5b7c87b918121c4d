import { randomUUID } from 'node:crypto'
import PQueue from 'p-queue'
import type { Catalog } from '../../catalog/index.js'
import {
  requestEnrollment,
  type EnrollmentTargets,
  type JoinFailure,
  type Membership,
  type RpcTokenResolver,
} from '../../cluster/index.js'
import type { RpcServer } from '../../cluster/rpc/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { jittered } from '../../lib/async/jittered.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { sameName } from '../../lib/text/same-name.js'
import { hasSecretShape } from '../../lib/text/secret-shapes.js'
import type { AgentIdentity } from '../../lib/tls/index.js'
import type { AgentSecrets } from '../../model/acl/enrollment.js'
import { parseJoinString, type JoinString } from '../../model/acl/join-string.js'
import type { AgentConfig } from '../agent-config.js'
import { pendingEnrollment, persistEnrollment, persistPending, readEnrollment } from './enrollment-file.js'
import { newName, renameProblem, returnToEnrollment } from './host-name-change.js'
import { createTokenCommand, joinAgainHint, unknownTokensHint } from './join-again-hint.js'
import { assertAddresses } from './join-arguments.js'
import { preflight, settingsWith } from './preflight.js'

type Targets = Pick<EnrollmentTargets, 'addresses' | 'autoJoin'>

/** The agent's files that depend on which machine it is, and of which cluster. */
interface IdentityFiles {
  /** Returns the probe key, which it creates if there is none. */
  probeKey(): string
  /** Discards what a clone has inherited from its original, and persists the new ID. Resolves with fields to log. */
  replaceNodeId(id: string): Promise<object>
  /** Removes the keyring unless it has this key. */
  removeForeignKeyring(key: string): void
}

export interface EnrollerDeps {
  readonly settings: Settings
  readonly nodeId: string
  readonly config: AgentConfig
  /** The servers from `start_join` and `retry_join`. */
  readonly configuredTargets: Targets
  readonly files: IdentityFiles
  readonly identity: Pick<AgentIdentity, 'keyring'>
  readonly rpcServer: Pick<RpcServer, 'ports'>
  readonly tokens: { readonly agent: string }
  readonly catalog: Catalog
  readonly membership: Pick<Membership, 'leader'>
  /** Undefined if ACLs are disabled. */
  readonly callers: RpcTokenResolver | undefined
  /** Restarts the agent within the process. */
  readonly restart: () => void
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** How often an enrolled agent checks that the servers know its tokens. */
const checkIntervalMs = 5000
const firstDelayMs = 1000
const maxFileBytes = 64 * 1024

/**
 * Enrolls this agent with a join token, from `muster join` or from `join_token_file`. The result is persisted, and the
 * agent restarts to apply it.
 */
export class Enroller {
  readonly #deps: EnrollerDeps
  readonly #log: Logger
  readonly #closing = closingController()
  readonly #attempts = new PQueue({ concurrency: 1 })
  #failure: (JoinFailure & { readonly code: string | undefined; readonly since: number }) | undefined
  #hasEnrolled = false

  constructor(deps: EnrollerDeps) {
    this.#deps = deps
    this.#log = deps.log.child('cluster')
  }

  /** Why the agent is not enrolled, or is not accepted any more. It names no secret. */
  get failure(): JoinFailure | undefined {
    return newName(this.#deps.settings) === undefined ? this.#failure : undefined
  }

  problems(): readonly Problem[] {
    if (this.#failure === undefined) return []
    if (this.failure === undefined) return [renameProblem(this.#deps.settings, this.#failure)]
    const { reason: cause, hint = joinAgainHint(this.#deps.settings), since } = this.#failure
    const tokenKeys = this.#failure.code === 'ENROLL_TOKENS_UNKNOWN' ? ['acl.tokens.agent'] : []
    return [{ code: 'not-enrolled', subject: this.#deps.settings.nodeName, cause, remedy: hint, since, tokenKeys }]
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#attempts.onIdle()
  }

  start(): void {
    const { enrollment, joinTokenFile } = this.#deps.settings
    if (enrollment !== 'none') void this.#run()
    else if (joinTokenFile !== '') this.#log.info('ignoring "join_token_file": this agent has credentials already')
  }

  /**
   * Enrolls at the operator's request, and resolves with whether the agent will restart. Does nothing if the agent
   * already has a working enrollment in the token's cluster and role.
   */
  readonly enroll = (text: string, addresses: readonly string[]): Promise<boolean> =>
    this.#attempts.add(async () => {
      const { settings, catalog, membership, callers, tokens, configuredTargets } = this.#deps
      const token = parseJoinString(text)
      await assertAddresses(addresses)
      if (this.#hasEnrolled) return true
      const isEnrolled = settings.enrollment === 'done' && settings.server === token.server && this.#hasKeyOf(token)
      // An enrolled server without a current catalog may have been removed, so it enrolls again. It reuses its secrets,
      // because it may also still be joining with them.
      const isCurrent = catalog.loaded && membership.leader() !== ''
      const isCutOffServer = isEnrolled && settings.server && !isCurrent
      const isRenamed = newName(settings) !== undefined
      // The machine may have been removed a moment ago, while its token is still cached.
      if (isEnrolled) await callers?.refresh?.(tokens.agent)
      if (isEnrolled && !isCutOffServer && !isRenamed && !(await this.#areTokensUnknown())) return false
      const secrets = isCutOffServer ? readEnrollment(settings.dataDir)?.secrets : undefined
      await this.#enroll(token, addresses.length > 0 ? { addresses } : configuredTargets, secrets)
      return true
    })

  async #run(): Promise<void> {
    const { settings, clock, random } = this.#deps
    const { signal } = this.#closing
    const failures = new DeduplicatingLog(this.#log, clock)
    const delays = { min: firstDelayMs, max: settings.cluster.retryInterval }
    for (let failed = 0; !signal.aborted && !this.#hasEnrolled;) {
      try {
        await this.#attempts.add(() => this.#enrollIfNeeded())
        this.#failure = undefined
        failed = 0
        await pause(clock, checkIntervalMs, signal)
      } catch (error) {
        if (this.#closing.signal.aborted) return
        const reason = errorMessage(error)
        const hint = error instanceof MusterError ? error.hint : undefined
        this.#failure = { code: errorCode(error), reason, hint, since: this.#failure?.since ?? clock.now() }
        const level = newName(settings) === undefined ? 'error' : 'warn'
        const fields = { node: newName(settings) ?? settings.nodeName, error: reason, remedy: hint ?? '' }
        failures.log(level, 'failed to enroll; retrying', reason, fields)
        if (returnToEnrollment(this.#deps)) return
        await pause(clock, jittered(retryDelay(delays, ++failed), 0.5, random()), signal)
      }
    }
  }

  async #enrollIfNeeded(): Promise<void> {
    const { settings, membership, configuredTargets } = this.#deps
    const { enrollment: state, joinTokenFile, dataDir, nodeName } = settings
    const isOwn = state === 'done' && newName(settings) === undefined
    // A client agent knows a leader only if a server has accepted its last heartbeat.
    const isAccepted = !settings.server && membership.leader() !== ''
    if (this.#hasEnrolled || (isOwn && (isAccepted || !(await this.#areTokensUnknown())))) return
    const enrollment = readEnrollment(dataDir)
    if (joinTokenFile === '') {
      const reason =
        state === 'done'
          ? "the servers do not know this agent's tokens (acl.tokens.agent): they were replaced or deleted, the machine was removed, or it is newer than a restored snapshot"
          : enrollment?.isCopy === true
            ? `this machine is a clone of ${enrollment.node}, and needs an enrollment of its own`
            : `this agent has enrolled as ${enrollment?.node ?? 'another node'}, but its name is now ${nodeName}`
      const hint = state === 'done' ? unknownTokensHint(settings) : joinAgainHint(settings)
      throw new MusterError(state === 'done' ? 'ENROLL_TOKENS_UNKNOWN' : 'ENROLL_NEEDED', reason, { hint })
    }
    const token = readTokenFile(settings)
    // The agent reuses its secrets, so that they still work after the restore of a snapshot with its earlier tokens.
    const secrets = isOwn && this.#hasKeyOf(token) ? enrollment?.secrets : undefined
    await this.#enroll(token, configuredTargets, secrets)
  }

  async #enroll(token: JoinString, targets: Targets, previousSecrets?: AgentSecrets): Promise<void> {
    const { settings, nodeId, config, configuredTargets, files, rpcServer, catalog, clock, random, restart } =
      this.#deps
    const { dataDir } = settings
    const node = newName(settings) ?? settings.nodeName
    const { server, ca, secret } = token
    const addresses = [...new Set([...shuffled(targets.addresses, random), ...shuffled(token.addresses, random)])]
    if (addresses.length === 0 && targets.autoJoin === undefined)
      throw new MusterError('ENROLL_UNFIT', 'the join token contains no address of a server', {
        status: 409,
        hint: 'set retry_join, or run "muster join TOKEN ADDRESS"',
      })
    const isOwnCluster = this.#hasKeyOf(token)
    const isListening = rpcServer.ports.lan !== 0
    const datacenter = await preflight(token, { config, node, catalog, isOwnCluster, isListening })
    let pending = { ...pendingEnrollment(dataDir, node, ca), ...(previousSecrets && { secrets: previousSecrets }) }
    const { secrets } = pending
    const request = (): ReturnType<typeof requestEnrollment> => {
      persistPending(dataDir, pending)
      return requestEnrollment(
        {
          secret,
          server,
          node,
          nodeId: pending.nodeId ?? nodeId,
          probeKey: files.probeKey(),
          datacenter,
          secrets,
        },
        { addresses, autoJoin: targets.autoJoin, port: settings.ports.serfLan || defaultLanPort, ca },
        { clock, signal: this.#closing.signal },
      )
    }
    const grant = await request().catch((error: unknown) => {
      if (errorCode(error) !== 'ENROLL_ID_IN_USE' || settings.nodeId !== '' || settings.engine === 'etcd') throw error
      pending = { ...pending, nodeId: randomUUID() }
      return request()
    })
    // The operator's addresses may be names that outlast the servers.
    const servers = [...new Set([...grant.servers, ...(targets === configuredTargets ? [] : targets.addresses)])]
    const enrollment = { ...grant, servers, node, server, secrets }
    // The cluster's settings may conflict with the files. Repeating the request afterward spends no second use.
    settingsWith(enrollment, config)
    if (pending.nodeId !== undefined && pending.nodeId !== nodeId) {
      const identity = await files.replaceNodeId(pending.nodeId)
      this.#log.warn('this machine is a clone or was renamed; enrolled with a new node ID', { ...identity })
    }
    files.removeForeignKeyring(grant.key)
    const previous = readEnrollment(dataDir)?.node
    persistEnrollment(dataDir, enrollment)
    this.#hasEnrolled = true
    this.#log.info(`enrolled; restarting as ${server ? 'a server' : 'a client agent'}`, {
      datacenter: grant.datacenter,
      node,
      ...(previous !== undefined && !sameName(previous, node) && { previous }),
    })
    restart()
  }

  #hasKeyOf({ ca }: JoinString): boolean {
    return this.#deps.identity.keyring?.keys.some(key => key.servers.publicKey === ca) === true
  }

  /** True only if the servers definitely do not know the agent token. */
  async #areTokensUnknown(): Promise<boolean> {
    const { settings, tokens, catalog, callers } = this.#deps
    if (settings.server && !catalog.loaded) return false
    try {
      await callers?.of(tokens.agent)
      return false
    } catch (error) {
      return errorCode(error) === 'ACL_NOT_FOUND'
    }
  }
}

const defaultLanPort = 8301

function readTokenFile(settings: Settings): JoinString {
  const file = settings.joinTokenFile
  // Callers without a token see the error.
  const name = hasSecretShape(file) ? '<hidden>, whose name looks like a token or a key,' : file
  const unreadable = (reason: string): MusterError =>
    new MusterError('JOIN_TOKEN_FILE', `the join_token_file ${name} ${reason}`, {
      hint: `write the output of "${createTokenCommand(settings)}" to it, readable by the user of the agent`,
    })
  let text: string | undefined
  try {
    const bytes = readSmallFileBytes(file, maxFileBytes)
    text = bytes && decodeText(bytes, 'it')
  } catch (error) {
    throw unreadable(`cannot be read: ${errorMessage(error)}`)
  }
  if (text === undefined) throw unreadable('does not exist')
  return parseJoinString(text, `the join token in ${file}`)
}
