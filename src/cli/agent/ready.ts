import { commandClock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { boolFlag, flagValue, stringFlag } from '../../lib/process/flags.js'
import { pause } from '../../lib/async/pause.js'
import { tryParseJson, fieldsOf, objectsOf } from '../../lib/data/plain-data.js'
import { printable } from '../../lib/text/printable.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { consulVersion } from '../api/consul-agent.js'
import { requestReadiness } from '../api/readiness.js'
import { waitTime } from '../input/flag-values.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { denialWarnings, readDenials } from '../services/sync-denials.js'

// Precise enough for a startup of a few hundred milliseconds, at negligible cost.
const pollMs = 25

/** The messages for an agent that has reached a level, and for one that has not. */
const levels: ReadonlyMap<string, { readonly yes: string; readonly no: string }> = new Map([
  ['started', { yes: 'has started', no: 'has not started' }],
  ['serving', { yes: 'is serving', no: 'is not serving' }],
  ['writable', { yes: 'is ready', no: 'is not ready' }],
])

export const command: CliCommand = {
  usage: 'ready [options]',
  description:
    'Checks whether the agent is ready, meaning that a registration made now would be served, and that the keys, queries and nodes in the files of its server are written. If it is not, prints the reason and what to do.',
  exits: [
    [0, 'the agent is ready'],
    [1, 'the agent was not ready within the wait time'],
  ],
  examples: [
    ['muster ready', 'is it ready now?'],
    ['muster agent -dev & muster ready -wait=10s', 'start an agent and wait until it is ready'],
    ['muster ready -level=started', 'is it running, with or without the other servers? For service managers'],
    ['muster ready -level=serving', 'does it serve DNS and stale reads?'],
  ],
  flags: [
    stringFlag('wait', 'DURATION', 'how long to wait (default 0s: check once)'),
    stringFlag('level', 'started|serving|writable', 'required readiness level (default writable)'),
    boolFlag('quiet', 'print nothing; only set the exit code'),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments:
    'it checks the agent, with -level=LEVEL and -wait=DURATION; for a service, run "muster explain NAME"',
  async run(flags, io) {
    const wait = waitTime(flags) ?? 0
    const level = flagValue(flags, 'level') ?? 'writable'
    const messages = levels.get(level)
    if (messages === undefined)
      throw new MusterError('USAGE', `-level: "${level}" is not a valid readiness level`, {
        hint: `use one of: ${[...levels.keys()].join(', ')}`,
      })
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const quiet = flagValue(flags, 'quiet') === 'true'
    const response = await waitUntilReady(client, level, wait, io)
    const isReady = response === 'ready'
    if (json) printJson(io, { Ready: isReady, Reason: isReady ? '' : response })
    else if (!quiet && isReady) io.out(`The agent ${messages.yes}.\n`)
    else if (!quiet) io.err(`The agent ${messages.no}: ${response}\n`)
    const warnings = isReady && !quiet && level === 'writable' ? await warningsOf(client) : ''
    if (warnings !== '') io.err(warnings)
    return isReady ? 0 : 1
  },
}

/** Resolves with `ready`, or after `waitMs` with the reason why the agent is not. */
export async function waitUntilReady(client: ApiClient, level: string, waitMs: number, io: Io): Promise<string> {
  const deadline = performance.now() + waitMs
  let response = await checkReady(client, level)
  while (response !== 'ready' && performance.now() < deadline && !io.interrupted.aborted) {
    await pause(commandClock, pollMs, io.interrupted)
    response = await checkReady(client, level)
  }
  return response
}

/** Describes entries that are not in the catalog although the agent is ready, as far as the token may know. */
async function warningsOf(client: ApiClient): Promise<string> {
  const [denials, problems] = await Promise.all([
    readDenials(client).catch(() => []),
    client.get<unknown>('/v1/agent/problems').catch(() => []),
  ])
  const unwritten = objectsOf(problems)
    .filter(({ Code }) => String(Code).startsWith('declared-'))
    .map(({ Subject, Cause }) => `${printable(`Warning: ${String(Subject)}: ${String(Cause)}`)}\n`)
  return (denials.length > 0 ? denialWarnings(denials) : '') + unwritten.join('')
}

/** Returns `ready`, or the reason why the agent is not. */
async function checkReady(client: ApiClient, level: string): Promise<string> {
  try {
    const { status, body } = await requestReadiness(client, level)
    if (status === 200) return 'ready'
    if (status === 404 && (await consulVersion(client)) !== undefined) return await checkConsulReady(client, level)
    return reasonIn(body) ?? (body.trim() === '' ? `it responded with status ${status}` : body.trim())
  } catch (error) {
    return errorMessage(error)
  }
}

/** Consul agents have no readiness endpoint. One that responds has started, and one that has a leader is writable. */
async function checkConsulReady(client: ApiClient, level: string): Promise<string> {
  if (level !== 'writable' || (await client.get<string>('/v1/status/leader')) !== '') return 'ready'
  return 'it is a Consul agent without a known leader'
}

function reasonIn(body: string): string | undefined {
  const { Reason } = fieldsOf(tryParseJson(body))
  return typeof Reason === 'string' ? Reason : undefined
}
