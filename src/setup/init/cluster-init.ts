import fs from 'node:fs'
import path from 'node:path'
import type { AgentApi } from '../../agent/index.js'
import type { Membership } from '../../cluster/index.js'
import type { RpcServer } from '../../cluster/rpc/index.js'
import { machineInterfaces, type AgentHistory, type Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { assertWritable } from '../../lib/fs/folder.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { AgentIdentity } from '../../lib/tls/index.js'
import { initFileName, initProof, type InitPlan } from '../../model/cluster-init.js'
import { unavailablePort } from '../unavailable-port.js'
import type { AgentConfig } from '../agent-config.js'
import {
  assertHasBind,
  assertIsUnsecuredAndAlone,
  assertNoConflict,
  assertNoPendingRestart,
  assertStillDenies,
  cannotInit,
  validSettings,
} from './checks.js'
import { initFileIn, missingInitFile } from '../init-file.js'
import { addressWarnings, etcdWarnings, tokenWarnings } from './warnings.js'

interface ClusterInitDeps {
  readonly config: AgentConfig
  readonly agent: AgentApi
  readonly membership: Membership
  readonly identity: Pick<AgentIdentity, 'keyring'>
  readonly rpcServer: Pick<RpcServer, 'ports'>
  /** Undefined without ACLs or without a data directory. */
  readonly localCredential: { readonly secret: string } | undefined
  readonly restart: () => void
  readonly clock: Clock
  readonly log: Logger
}

/** Time for the response to be sent before the agent restarts. */
const responseDelayMs = 100

const packagedSnapshotDirectory = '/var/backups/muster'

const anyAddress = '0.0.0.0'

/** The key is in the file that `muster init` has yet to write. */
const singleServer: AgentHistory = { etcd: false, role: undefined, hasKeyring: () => true }

/** The agent's side of `muster init`: only the agent knows its flags, its user and its machine's addresses. */
export class ClusterInit {
  readonly #deps: ClusterInitDeps

  constructor(deps: ClusterInitDeps) {
    this.#deps = deps
  }

  /**
   * Changes nothing.
   * @param bind the operator's choice for `bind_addr`; '' for none
   * @throws MusterError INIT_REJECTED
   */
  async plan(bind: string): Promise<InitPlan> {
    const { config, agent, identity } = this.#deps
    const { settings } = config
    const activeFile = settings.acl.enabled ? initFileIn(config.initial.load) : undefined
    if (activeFile !== undefined) {
      const missing = fs.existsSync(activeFile) ? undefined : missingInitFile(config.preview())
      if (missing !== undefined) throw cannotInit(missing.message, missing.hint ?? '')
      assertStillDenies(settings)
      assertHasBind(settings, bind)
      return {
        ...(await this.#describe(activeFile, settings)),
        State: 'active',
        Bind: '',
        SetsUi: false,
        SetsSnapshots: false,
      }
    }
    assertIsUnsecuredAndAlone({
      settings,
      isEncrypted: identity.keyring !== undefined,
      hasPersistedToken: config.hasPersistedAgentToken(settings.dataDir),
      others: this.#others,
    })
    const load = config.preview(singleServer)
    const ownFile = initFileIn(load)
    const file = ownFile ?? this.#newFile()
    assertNoConflict(load, ownFile)
    const newBind = ownFile === undefined && load.settingOrigin('bind_addr') === undefined ? this.#newBind(bind) : ''
    const next = this.#nextSettings(newBind)
    assertHasBind(next, bind)
    await this.#assertCanRestart(next)
    const { Warnings, ...described } = await this.#describe(file, next)
    const setsSnapshots =
      ownFile === undefined
      && next.snapshots.directory === ''
      && load.settingOrigin('snapshots.directory') === undefined
    return {
      ...described,
      ...(setsSnapshots && { SnapshotDirectory: newSnapshotDirectory(next.dataDir) }),
      SetsSnapshots: setsSnapshots,
      State: ownFile === undefined ? 'missing' : 'written',
      Bind: newBind,
      SetsUi: load.settingOrigin('ui_config.enabled') === undefined,
      Warnings: [...Warnings, ...tokenWarnings(agent)],
    }
  }

  /**
   * Restarts the agent within its process, unless it already runs with the file.
   * @throws MusterError INIT_REJECTED
   */
  async apply(): Promise<InitPlan> {
    const { clock, log, restart } = this.#deps
    const plan = await this.plan('')
    if (plan.State === 'missing')
      throw cannotInit(`the agent finds no file ${plan.File}`, 'run "muster init" on the machine of the agent')
    if (plan.State === 'written') {
      log.info('restarting as the first server of a secured cluster', { file: plan.File })
      clock.after(responseDelayMs, restart)
    }
    return plan
  }

  async #describe(
    file: string,
    next: Settings,
  ): Promise<Omit<InitPlan, 'State' | 'Bind' | 'SetsUi' | 'SetsSnapshots'>> {
    const { localCredential, config } = this.#deps
    const { initialManagement } = config.settings.acl.tokens
    return {
      File: path.resolve(file),
      Address: next.advertiseAddr,
      SnapshotDirectory: next.snapshots.directory,
      Uid: process.geteuid?.() ?? -1,
      Gid: process.getegid?.() ?? -1,
      Warnings: [...addressWarnings(next), ...(await etcdWarnings(next))],
      Proof: localCredential === undefined ? '' : initProof(initialManagement, localCredential.secret),
    }
  }

  #nextSettings(bind: string): Settings {
    return validSettings(this.#deps.config.preview(singleServer, { server: 'true', ...(bind !== '' && { bind }) }))
  }

  /**
   * Returns '' if the agent has the flag -bind. Prefers an address to the wildcard, with which the agent would not
   * start once the machine has a second network, such as Docker's.
   */
  #newBind(chosen: string): string {
    const requested = chosen || anyAddress
    const { bindAddr, advertiseAddr } = this.#nextSettings(requested)
    if (bindAddr !== requested) return ''
    return chosen === '' && machineInterfaces().some(({ address }) => address === advertiseAddr)
      ? advertiseAddr
      : requested
  }

  get #others(): readonly string[] {
    const { membership, config } = this.#deps
    const { nodeName, datacenter } = config.settings
    return [...membership.members(), ...membership.wanMembers()]
      .filter(({ name, status }) => status !== 'left' && name !== nodeName && name !== `${nodeName}.${datacenter}`)
      .map(({ name }) => name)
  }

  #newFile(): string {
    const { paths, format } = this.#deps.config
    const directory = paths.find(one => fs.statSync(one, { throwIfNoEntry: false })?.isDirectory() === true)
    if (directory === undefined)
      throw cannotInit(
        'this agent has no configuration directory to write the settings to',
        'create one, and start the agent with -config-dir=DIR',
      )
    if (format === 'hcl')
      throw cannotInit('this agent reads every file as HCL', 'start it without -config-format, then repeat the command')
    return path.join(directory, initFileName)
  }

  async #assertCanRestart(next: Settings): Promise<void> {
    const { config, rpcServer } = this.#deps
    assertNoPendingRestart(config.settings, next)
    const port = await unavailablePort(config.settings, next, rpcServer.ports.lan !== 0)
    if (port !== undefined) throw cannotInit(`the agent cannot listen on ${port.address}`, port.hint)
  }
}

/** Prefers the directory that the package creates, if this agent can write there. */
function newSnapshotDirectory(dataDir: string): string {
  try {
    assertWritable(packagedSnapshotDirectory)
    return packagedSnapshotDirectory
  } catch {
    return path.resolve(dataDir, 'snapshots')
  }
}
