import { randomBytes, randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { loadOnce } from '../../../config/index.js'
import { errorMessage, MusterError } from '../../../lib/errors.js'
import { flushFolderSync } from '../../../lib/fs/durable-files.js'
import { makePrivateSync } from '../../../lib/fs/private-files.js'
import type { InitPlan } from '../../../model/cluster-init.js'
import type { AgentTokenSpec } from '../../acl/agent-token-specs.js'
import { ignoreInGit } from './ignore-in-git.js'

export type InitTokens = Readonly<Record<AgentTokenSpec['kind'] | 'management', string>>

const bindLines = (bind: string): string => `
  // The address at which the other agents reach this one. HTTP and DNS listen on client_addr.
  bind_addr: ${JSON.stringify(bind)},
`

const uiLines = `
  // A server of a cluster has no web UI unless this is set.
  ui_config: { enabled: true },
`

const snapshotLines = (directory: string): string => `
  // By default one every hour, for two days. Have your backup system copy them off the machine.
  snapshots: { directory: ${JSON.stringify(directory)} },
`

/** Returns the file, with new secrets. */
const newText = ({ Bind, SetsUi, SetsSnapshots, SnapshotDirectory }: InitPlan): string => `\
// Written by "muster init", which never changes it again. You can edit it.
// Back it up: a snapshot is not enough to restore the cluster. Its secrets give full control, so do not share it.
{
  server: true,
${Bind === '' ? '' : bindLines(Bind)}${SetsUi ? uiLines : ''}${SetsSnapshots ? snapshotLines(SnapshotDirectory) : ''}
  // Encrypts and authenticates the traffic between agents. Update it after you rotate the key with "muster keyring".
  encrypt: "${randomBytes(32).toString('base64')}",

  acl: {
    enabled: true,
    // A request needs a token that allows it.
    default_policy: "deny",
    tokens: {
      // The management token, which may do everything.
      initial_management: "${randomUUID()}",
      // With these, the agent registers its node, registers the services in its files, and serves DNS.
      agent: "${randomUUID()}",
      config_file_service_registration: "${randomUUID()}",
      dns: "${randomUUID()}",
    },
  },
}
`

/**
 * Creates the file completely or not at all, and never replaces one.
 * @throws MusterError INIT_FILE
 */
export function writeInitFile(plan: InitPlan): void {
  const directory = path.dirname(plan.File)
  // Agents ignore this name.
  const temporary = path.join(directory, `.init-${randomUUID()}.tmp`)
  try {
    ignoreInGit(plan.File)
    const descriptor = fs.openSync(temporary, 'wx', 0o600)
    try {
      makePrivateSync(temporary)
      shareWithAgent(descriptor, plan)
      fs.writeFileSync(descriptor, newText(plan))
      fs.fsyncSync(descriptor)
      fs.linkSync(temporary, plan.File)
    } finally {
      fs.closeSync(descriptor)
      fs.rmSync(temporary)
    }
    flushFolderSync(directory)
  } catch (cause) {
    throw fileError(`cannot create ${plan.File}`, cause)
  }
}

/** The agent's user owns the file only if it owns the directory, and otherwise reads it through its group. */
function shareWithAgent(descriptor: number, { File, Uid, Gid }: InitPlan): void {
  if (Uid === (process.geteuid?.() ?? -1)) return
  const isOwner = fs.statSync(path.dirname(File)).uid === Uid
  fs.fchownSync(descriptor, isOwner ? Uid : -1, Gid)
  if (!isOwner) fs.fchmodSync(descriptor, 0o640)
}

/** @throws MusterError INIT_FILE */
export function readInitTokens(file: string): InitTokens {
  const { settings, diagnostics } = loadOnce([file])
  if (settings === undefined || settings.acl.tokens.initialManagement === '') {
    const error = diagnostics.find(({ severity }) => severity === 'error')
    throw fileError(`cannot read the tokens in ${file}`, error?.message ?? 'it has no initial_management token')
  }
  const { initialManagement: management, agent, configFileServiceRegistration, dns } = settings.acl.tokens
  return { management, agent, config_file_service_registration: configFileServiceRegistration, dns }
}

const fileError = (what: string, cause: unknown): MusterError =>
  new MusterError('INIT_FILE', `${what}: ${errorMessage(cause)}`, {
    cause,
    hint: 'run the command as root, on the machine of the agent',
  })
