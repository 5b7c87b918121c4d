import { jsonOf } from '../../api-client/response.js'
import type { ApiQuery } from '../../api-client/types.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { printable, printableLines } from '../../lib/text/printable.js'
import type { ChangeLogJson } from '../../model/api/changes.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import { whyHidden } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { reportEmpty } from '../output/report-empty.js'
import { table } from '../output/table.js'
import { localTime } from './local-time.js'
import { timeWindow } from './time-window.js'
import { parseDuration } from '../../lib/time/duration.js'

const pollMs = 1000
/** More than a request takes. */
const marginMs = 60_000
/** The most that the servers return. */
const followLimit = '10000'

export const command: CliCommand = {
  usage: 'changes [options]',
  description:
    'Lists what has changed in the datacenter, with who or what caused it, oldest first. It merges the change logs of all servers, and warns if one does not respond. It shows only what the token may read, and who made a change only with `acl:read`.',
  examples: [
    ['muster changes -service web -since 2h', 'what happened to web and its nodes'],
    ['muster changes -since 03:10 -until 03:15', 'everything around an incident'],
    ['muster changes -follow -format=json', 'one JSON object per line, as changes happen'],
  ],
  flags: [
    selectorFlag('service', 'NAME', 'only this service, and the nodes that had it'),
    selectorFlag('node', 'NAME', 'only this node, and what is on it'),
    stringFlag('key', 'PREFIX', 'only keys with this prefix, if `change_log.key_prefixes` covers them', {
      rejectsSecond: true,
    }),
    selectorFlag('accessor', 'ID', 'only changes by or of the token with this accessor ID or ID prefix'),
    stringFlag(
      'since',
      'TIME',
      'only later changes: an age (`2h`, `7d`), a day (`today`), a local time (`03:12`, `2026-01-31 03:12`), a time with a zone, or Unix time',
    ),
    stringFlag('until', 'TIME', 'only earlier changes, in the same forms'),
    stringFlag('limit', 'N', 'show the newest N changes (default 100, at most 10000)'),
    boolFlag('follow', 'keep printing new changes until Ctrl-C'),
    formatFlag,
    ...clientFlags,
    ...serverFlags.filter(({ name }) => name === 'datacenter'),
  ],
  rejectsArguments:
    'select changes with -service, -node, -key or -accessor, and put quotes around a time that has a space',
  async run(flags, io) {
    const isJson = wantsJson(flags)
    const isFollowing = flagIsSet(flags, 'follow')
    const client = await ApiClient.connect(flags, io)
    const query = queryOf(flags)
    const { report, hidden } = await fetchChanges(client, query)
    if (isJson && !isFollowing) io.out(printableLines(`${JSON.stringify(report, undefined, '  ')}\n`))
    else printChanges(io, report, isJson)
    if (report.Truncated) io.err('Earlier changes are not shown; narrow the selection, or raise -limit.\n')
    for (const { TimedOut, Message } of report.Changes) if (TimedOut) io.err(`Warning: ${printable(Message)}\n`)
    io.err(missingServers(report))
    if (isFollowing) await follow(client, query, report, io, isJson)
    else if (report.Changes.length === 0 && !isJson) reportEmpty(io, hidden, noChanges(flags, report))
    return 0
  },
}

function queryOf(flags: ParsedFlags): ApiQuery {
  if (flagIsSet(flags, 'follow') && flagValue(flags, 'until') !== undefined)
    throw new MusterError('USAGE', '-follow and -until cannot be combined')
  return {
    ...Object.fromEntries(['service', 'node', 'key', 'accessor', 'limit'].map(name => [name, flagValue(flags, name)])),
    ...timeWindow({ since: flagValue(flags, 'since'), until: flagValue(flags, 'until') }, Date.now()),
  }
}

function noChanges(flags: ParsedFlags, { Unresponsive }: ChangeLogJson): string {
  if (Unresponsive.length > 0) return 'Nothing was found, but the search is incomplete.'
  return flagValue(flags, 'key') === undefined
    ? 'No changes match.'
    : 'No changes match. Servers record only the keys under change_log.key_prefixes.'
}

async function fetchChanges(client: ApiClient, query: ApiQuery, signal?: AbortSignal) {
  const response = await client.request('GET', '/v1/changes', query, undefined, signal)
  if (response.status === 404)
    throw new MusterError('CLI_ANSWER', 'the agent has no change log', {
      hint: 'set -http-addr to the address of a muster agent',
    })
  return { report: jsonOf<ChangeLogJson>(response), hidden: whyHidden(response) }
}

function printChanges(io: Io, { Changes }: ChangeLogJson, isJson: boolean): void {
  const now = new Date()
  if (isJson) io.out(Changes.map(change => `${printable(JSON.stringify(change))}\n`).join(''))
  else {
    const rows = Changes.map(({ Time, Subject, Action, Message }) => [localTime(Time, now), Subject, Action, Message])
    io.out(table(rows, { width: io.width }))
  }
}

const missingServers = ({ Unresponsive }: ChangeLogJson): string =>
  Unresponsive.length === 0
    ? ''
    : `Warning: no response from ${printable(Unresponsive.join(', '))}. Changes recorded there are missing unless another server has copied them.\n`

/** Polls until interrupted, also through an outage. A warning is printed once, and not for each poll. */
async function follow(
  client: ApiClient,
  query: ApiQuery,
  first: ChangeLogJson,
  io: Io,
  isJson: boolean,
): Promise<void> {
  io.exitOnClosedOutput?.()
  let after = first.Cursor
  let warning = missingServers(first)
  const age = parseDuration(typeof query.since === 'string' ? query.since : '')
  const startedAt = commandClock.monotonic()
  const warn = (text: string): void => {
    if (text !== warning) io.err(text)
    warning = text
  }
  for (;;) {
    await pause(commandClock, pollMs, io.interrupted)
    try {
      // An age counts from the start of the command. The cursor keeps the margin from adding earlier changes.
      const since =
        age === undefined ? query.since : `${Math.ceil(age + commandClock.monotonic() - startedAt) + marginMs}ms`
      const { report } = await fetchChanges(client, { ...query, since, after, limit: followLimit }, io.interrupted)
      if (report.Truncated) io.err('Warning: some changes are not shown, because there were too many at once.\n')
      printChanges(io, report, isJson)
      warn(missingServers(report))
      after = report.Cursor
    } catch (error) {
      if (io.interrupted.aborted) return
      if (!(error instanceof MusterError) || error.status === 403) throw error
      warn(`Warning: ${printable(errorMessage(error))}; retrying\n`)
    }
  }
}
