import { randomUUID } from 'node:crypto'
import PQueue from 'p-queue'
import { requestEnrollment, type EnrollmentTargets, type JoinFailure } from '../../cluster/index.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { jittered } from '../../lib/async/jittered.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { decodeLeniently } from '../../lib/text/decode-text.js'
import { sameName } from '../../lib/text/same-name.js'
import type { AgentSecrets } from '../../model/acl/enrollment.js'
import { parseJoinString, type JoinString } from '../../model/acl/join-string.js'
import { openAutoJoin } from '../cluster/auto-join.js'
import { removeForeignKeyring } from '../cluster/keyring-file.js'
import { replaceIdentity } from '../cluster/new-node-id.js'
import { hasSecretShape } from '../../lib/text/secret-shapes.js'
import { openProbeKey } from '../cluster/probe-key.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import type { AgentRole, RoleDeps } from '../roles/role.js'
import { pendingEnrollment, persistEnrollment, persistPending, readEnrollment } from './enrollment-file.js'
import { newName, renameProblem, returnToEnrollment } from './host-name-change.js'
import { createTokenCommand, joinAgainHint, unknownTokensHint } from './join-again-hint.js'
import { assertAddresses } from './join-arguments.js'
import { preflight, settingsWith } from './preflight.js'

export interface EnrollerDeps extends Pick<
  RoleDeps,
  | 'settings'
  | 'nodeId'
  | 'rpc'
  | 'identities'
  | 'tokens'
  | 'secrets'
  | 'clock'
  | 'random'
  | 'log'
  | 'problems'
  | 'closers'
> {
  readonly config: StartConfig
  /** Restarts the agent within the process. */
  readonly restart: () => void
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
  readonly #role: Pick<AgentRole, 'catalog' | 'callers' | 'membership'>
  readonly #log: Logger
  readonly #closing = closingController()
  readonly #attempts = new PQueue({ concurrency: 1 })
  readonly #configured: Pick<EnrollmentTargets, 'addresses' | 'autoJoin'>
  #failure: (JoinFailure & { readonly since: number }) | undefined
  #hasEnrolled = false

  constructor(deps: EnrollerDeps, role: Pick<AgentRole, 'catalog' | 'callers' | 'membership'>) {
    const { settings } = deps
    this.#deps = deps
    this.#role = role
    this.#log = deps.log.child('cluster')
    const { addresses, autoJoin } = openAutoJoin(deps, 'lan')
    this.#configured = { addresses: [...settings.cluster.startJoin, ...addresses], autoJoin }
    deps.problems.add(() => this.#problems())
    deps.closers.add('enrollment', async () => {
      this.#closing.abort()
      await this.#attempts.onIdle()
    })
  }

  /** Why the agent is not enrolled, or is not accepted any more. It names no secret. */
  get failure(): JoinFailure | undefined {
    return newName(this.#deps.settings) === undefined ? this.#failure : undefined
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
      const { settings } = this.#deps
      const token = parseJoinString(text)
      await assertAddresses(addresses)
      if (this.#hasEnrolled) return true
      const isEnrolled = settings.enrollment === 'done' && settings.server === token.server && this.#hasKeyOf(token)
      // An enrolled server without a current catalog may have been removed, so it enrolls again. It reuses its secrets,
      // because it may also still be joining with them.
      const isCurrent = this.#role.catalog.loaded && this.#role.membership.leader() !== ''
      const isCutOffServer = isEnrolled && settings.server && !isCurrent
      const isRenamed = newName(settings) !== undefined
      // The machine may have been removed a moment ago, while its token is still cached.
      if (isEnrolled) await this.#role.callers?.refresh?.(this.#deps.tokens.agent)
      if (isEnrolled && !isCutOffServer && !isRenamed && !(await this.#areTokensUnknown())) return false
      const secrets = isCutOffServer ? readEnrollment(settings.dataDir)?.secrets : undefined
      await this.#enroll(token, addresses.length > 0 ? { addresses } : this.#configured, secrets)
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
        this.#failure = { reason, hint, since: this.#failure?.since ?? clock.now() }
        const level = newName(settings) === undefined ? 'error' : 'warn'
        const fields = { node: newName(settings) ?? settings.nodeName, error: reason, remedy: hint ?? '' }
        failures.log(level, 'failed to enroll; retrying', reason, fields)
        if (returnToEnrollment(this.#deps)) return
        await pause(clock, jittered(retryDelay(delays, ++failed), 0.5, random()), signal)
      }
    }
  }

  async #enrollIfNeeded(): Promise<void> {
    const { settings } = this.#deps
    const { enrollment: state, joinTokenFile, dataDir, nodeName } = settings
    const isOwn = state === 'done' && newName(settings) === undefined
    // A client agent knows a leader only if a server has accepted its last heartbeat.
    const isAccepted = !settings.server && this.#role.membership.leader() !== ''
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
      throw new MusterError('ENROLL_NEEDED', reason, { hint })
    }
    const token = readTokenFile(settings)
    // The agent reuses its secrets, so that they still work after the restore of a snapshot with its earlier tokens.
    const secrets = isOwn && this.#hasKeyOf(token) ? enrollment?.secrets : undefined
    await this.#enroll(token, this.#configured, secrets)
  }

  async #enroll(
    token: JoinString,
    targets: Pick<EnrollmentTargets, 'addresses' | 'autoJoin'>,
    previousSecrets?: AgentSecrets,
  ): Promise<void> {
    const { settings, nodeId, config, rpc, clock, random, restart } = this.#deps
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
    const isListening = rpc.server.ports.lan !== 0
    const datacenter = await preflight(token, { config, node, catalog: this.#role.catalog, isOwnCluster, isListening })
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
          probeKey: openProbeKey(this.#deps),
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
    const servers = [...new Set([...grant.servers, ...(targets === this.#configured ? [] : targets.addresses)])]
    const enrollment = { ...grant, servers, node, server, secrets }
    // The cluster's settings may conflict with the files. Repeating the request afterward spends no second use.
    settingsWith(enrollment, config)
    if (pending.nodeId !== undefined && pending.nodeId !== nodeId) {
      const identity = await replaceIdentity(dataDir, nodeId, config.persistence, pending.nodeId)
      this.#log.warn('this machine is a clone or was renamed; enrolled with a new node ID', { ...identity })
    }
    removeForeignKeyring(settings, grant.key)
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
    return this.#deps.identities.agent.keyring?.keys.some(key => key.servers.publicKey === ca) === true
  }

  /** True only if the servers definitely do not know the agent token. */
  async #areTokensUnknown(): Promise<boolean> {
    const { settings, tokens } = this.#deps
    const { catalog, callers } = this.#role
    if (settings.server && !catalog.loaded) return false
    try {
      await callers?.of(tokens.agent)
      return false
    } catch (error) {
      return errorCode(error) === 'ACL_NOT_FOUND'
    }
  }

  #problems(): readonly Problem[] {
    if (this.#failure === undefined) return []
    if (this.failure === undefined) return [renameProblem(this.#deps.settings, this.#failure)]
    const { reason: cause, hint = joinAgainHint(this.#deps.settings), since } = this.#failure
    return [{ code: 'not-enrolled', subject: this.#deps.settings.nodeName, cause, remedy: hint, since }]
  }
}

const defaultLanPort = 8301

function readTokenFile(settings: RoleDeps['settings']): JoinString {
  const file = settings.joinTokenFile
  // Callers without a token see the error.
  const name = hasSecretShape(file) ? '<hidden>, whose name looks like a token or a key,' : file
  const unreadable = (reason: string): MusterError =>
    new MusterError('JOIN_TOKEN_FILE', `the join_token_file ${name} ${reason}`, {
      hint: `write the output of "${createTokenCommand(settings)}" to it, readable by the user of the agent`,
    })
  let bytes: Buffer | undefined
  try {
    bytes = readSmallFileBytes(file, maxFileBytes)
  } catch (error) {
    throw unreadable(`cannot be read: ${errorMessage(error)}`)
  }
  if (bytes === undefined) throw unreadable('does not exist')
  return parseJoinString(decodeLeniently(bytes), `the join token in ${file}`)
}
