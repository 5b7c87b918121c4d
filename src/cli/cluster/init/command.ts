import { isIP } from 'node:net'
import path from 'node:path'
import { unexpected } from '../../../api-client/response.js'
import type { AgentResponse } from '../../../api-client/types.js'
import { commandClock } from '../../../lib/async/clock.js'
import { pause } from '../../../lib/async/pause.js'
import { errorCode, errorMessage, MusterError } from '../../../lib/errors.js'
import { removeFileSync } from '../../../lib/fs/durable-files.js'
import { flagValue, stringFlag } from '../../../lib/process/flags.js'
import { initFileName, initProof, initRoute, type InitPlan } from '../../../model/cluster-init.js'
import { ApiClient, isNotListening } from '../../api/client.js'
import { clientFlags } from '../../api/client-settings.js'
import type { LocalCredential } from '../../api/local-credential.js'
import { SavedTokens } from '../../api/saved-token.js'
import type { CliCommand } from '../../command.js'
import type { Io } from '../../output/io.js'
import { readInitTokens, writeInitFile } from './init-file.js'
import { joinInstructions } from './join-instructions.js'
import { createOwnTokens } from './own-tokens.js'
import { isAclRejection } from '../../../model/api/error-texts.js'

const pollMs = 25
const restartTimeoutMs = 60_000

export const command: CliCommand = {
  usage: 'init [options]',
  description:
    'Turns the agent on this machine into the first server of a cluster with encryption and ACLs that deny by default, and prints the commands that add other machines. '
    + 'It writes the settings and secrets to 10-init.json5 in the configuration directory and restarts the agent, which keeps its data and saves a snapshot every hour. '
    + 'Your later commands to this agent use the management token. Repeating it completes an interrupted run, and prints new join tokens.',
  examples: [
    ['muster init', 'as root, or as the user who owns the agent and its configuration'],
    ['muster init -bind=10.0.0.1', 'on a machine with several private addresses'],
  ],
  flags: [
    stringFlag(
      'bind',
      'IP',
      "address at which other machines reach this one (default: the agent's bind_addr, or the only private address)",
    ),
    ...clientFlags.filter(({ name }) => !name.startsWith('token')),
  ],
  rejectsArguments: 'to add this machine to a cluster, use "muster join"',
  async run(flags, io) {
    const bind = flagValue(flags, 'bind') ?? ''
    if (bind !== '' && isIP(bind) === 0) throw new MusterError('USAGE', `-bind: "${bind}" is not an IP address`)
    const configured = await ApiClient.connect(flags, io)
    const client = configured.withLocalCredential()
    const plan = planIn(await client.request('GET', initRoute, { bind }).catch(withoutAgent))
    for (const warning of plan.Warnings) io.err(`Warning: ${warning}\n`)
    if (plan.State !== 'active') await restart(client, plan)
    const tokens = readInitTokens(plan.File)
    const local = await untilRestarted(client, plan, tokens.management)
    const admin = client.withToken(tokens.management)
    await createOwnTokens(admin, tokens)
    io.out(summary(plan) + (await saveToken(local, tokens.management, io)))
    if (configured.hasToken)
      io.err('Warning: the token in your environment or settings file overrides the management token\n')
    io.out(await joinInstructions(admin))
    return 0
  },
}

function withoutAgent(error: unknown): never {
  if (!(error instanceof MusterError) || error.code !== 'CLI_UNREACHABLE' || !isNotListening(error.cause)) throw error
  throw new MusterError(error.code, error.message, {
    hint: 'start it with "systemctl start muster" or "muster agent -config-dir=DIR -data-dir=DIR", or specify its -http-addr',
  })
}

function planIn(response: AgentResponse): InitPlan {
  const { status, headers, body } = response
  if (status === 200) {
    const plan = JSON.parse(body) as InitPlan
    // Any process may have responded, and must not make root write or read another file.
    if (path.basename(plan.File) === initFileName) return plan
  }
  if (status === 409) throw new MusterError('INIT_REJECTED', body.trim(), { hint: String(headers['x-muster-hint']) })
  if (status === 404)
    throw new MusterError('INIT_REJECTED', 'the running agent does not support "muster init"', {
      hint: 'it is an earlier release or Consul; restart it with this version of muster',
    })
  if (isAclRejection({ status, body }))
    throw new MusterError('INIT_REJECTED', `this agent already has ACLs, and denied the request: ${body.trim()}`, {
      hint: 'to repeat "muster init", run it as root on the machine of the agent',
    })
  throw unexpected(response)
}

/** Removes a new file that the agent rejects. Without a response, it may be restarting, so the file stays. */
async function restart(client: ApiClient, plan: InitPlan): Promise<void> {
  const isNew = plan.State === 'missing'
  if (isNew) writeInitFile(plan)
  const response = await client.request('PUT', initRoute)
  if (isNew && response.status !== 200) removeFileSync(plan.File)
  planIn(response)
}

/** Resolves once the agent runs with the file. Whatever else has its port cannot prove that, and gets no token. */
async function untilRestarted(client: ApiClient, { File }: InitPlan, management: string): Promise<LocalCredential> {
  const deadline = performance.now() + restartTimeoutMs
  for (;;) {
    try {
      const local = await client.localCredential()
      if (typeof local !== 'object') throw new Error('it has no ACLs, or this user cannot read its data directory')
      const { Proof } = await client.get<InitPlan>(initRoute)
      if (Proof === initProof(management, local.secret)) return local
      throw new MusterError('INIT_FILE', `the agent does not use the management token in ${File}`, {
        hint: 'remove initial_management from its other files and restart it, then repeat the command',
      })
    } catch (cause) {
      if (errorCode(cause) === 'INIT_FILE') throw cause
      if (performance.now() > deadline)
        throw new MusterError('INIT_TIMEOUT', `the agent is not running with ${File}: ${errorMessage(cause)}`, {
          cause,
          hint: 'its log has the reason; once it runs, repeat "muster init" as root to finish',
        })
    }
    await pause(commandClock, pollMs, new AbortController().signal)
  }
}

const summary = ({ State, Address, File, SnapshotDirectory }: InitPlan): string => `\
This agent ${State === 'active' ? 'already is' : 'is now'} a server at ${Address}, with encryption and ACLs that deny by default.
Its settings, the encryption key and the management token are in ${File}.
Back up that file, and ${SnapshotDirectory === '' ? 'the data with "muster snapshot save"' : `the scheduled snapshots in ${SnapshotDirectory}`}.
`

/** Returns a line for the summary. The cluster works without the copy, so a failure is only a warning. */
async function saveToken(agent: LocalCredential, token: string, io: Io): Promise<string> {
  try {
    const file = await new SavedTokens(io.env).write(agent, token)
    return `Your commands to this agent use the copy of that token in ${file}.\n`
  } catch (error) {
    io.err(`Warning: cannot save the management token, so your commands need -token: ${errorMessage(error)}\n`)
    return ''
  }
}
