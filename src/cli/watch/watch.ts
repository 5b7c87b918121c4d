import { unexpected } from '../../api-client/response.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { boolFlag, flagValue, selectorFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { openInput } from '../../lib/process/pipes.js'
import { jsonText } from '../../lib/json/write.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import {
  handlerInputs,
  isResult,
  liveQuery,
  watchPlan,
  type WatchQuery,
  type WatchSource,
} from '../../consumers/watch/index.js'
import { failureOf, startChild } from '../../lib/process/child.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import { watchRequest } from '../api/watch-request.js'
import type { CliCommand } from '../command.js'
import { flagIsOn } from '../input/flag-values.js'
import { printJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { commandClock } from '../../lib/async/clock.js'

/** String flags that map directly to keys of a watch definition. */
const stringFlags = ['type', 'key', 'prefix', 'service', 'state', 'name', 'filter'] as const

export const command: CliCommand = {
  usage: 'watch [options] [PROGRAM...]',
  description:
    'Prints the watched data as JSON and exits. With a program, runs it on every change, with the JSON as one line on stdin and CONSUL_INDEX in its environment.',
  exits: [
    [0, 'the data was printed'],
    [1, 'the program or the request to the agent failed'],
  ],
  examples: [
    ['muster watch -type=service -service=web', 'the instances of a service'],
    ['muster watch -type=key -key=app/color ./reload.sh', 'run a program on each change of a key'],
    ['muster watch -type=services -shell=false /usr/bin/logger', 'without a shell'],
  ],
  flags: [
    stringFlag('type', 'TYPE', 'key, keyprefix, services, nodes, service, checks, event or agent_service'),
    stringFlag('key', 'KEY', 'with key: the key to watch', { rejectsSecond: true }),
    stringFlag('prefix', 'PREFIX', 'with keyprefix: the prefix to watch', { rejectsSecond: true }),
    selectorFlag(
      'service',
      'NAME',
      'with service and checks: the service name; with agent_service: the ID of a service on the agent',
    ),
    stringFlag('tag', 'TAG', 'with service: only instances with this tag; repeatable', {
      rejectsEmpty: true,
      repeatable: true,
    }),
    stringFlag('passingonly', 'true|false', 'with service: only passing instances'),
    selectorFlag('state', 'STATE', 'with checks: any, passing, warning or critical'),
    selectorFlag('name', 'NAME', 'with event: the name; with agent_service: the same as -service'),
    stringFlag('filter', 'EXPRESSION', 'with services, nodes, service and checks: only entries that match'),
    boolFlag('shell', 'run the program in a shell (default true)'),
    ...clientFlags,
    ...serverFlags,
  ],
  runsProgram: true,
  async run(flags, io) {
    const query = queryOf(flags)
    return watch(await ApiClient.connect(flags, io), query, flags, io)
  },
}

function queryOf(flags: ParsedFlags): WatchQuery {
  const passingFlag = flagValue(flags, 'passingonly') ?? 'false'
  const passing = parseBool(passingFlag)
  if (passing === undefined) throw new MusterError('USAGE', `-passingonly: "${passingFlag}" is neither true nor false`)
  const tags = flags.values.get('tag')
  const { service, name, ...others } = Object.fromEntries(
    stringFlags.flatMap(key => (flagValue(flags, key) === undefined ? [] : [[key, flagValue(flags, key)]])),
  )
  const named =
    flagValue(flags, 'type') === 'agent_service'
      ? { service_id: service ?? name }
      : { ...(service !== undefined && { service }), ...(name !== undefined && { name }) }
  const written = {
    ...others,
    ...named,
    ...(tags !== undefined && { tag: tags }),
    ...(passing && { passingonly: true }),
    args: ['-'],
  }
  try {
    return watchPlan({ written, origin: { file: 'watch', line: 1, column: 1 } }).query
  } catch (error) {
    throw new MusterError('USAGE', errorMessage(error).replace(/^watch:1: /, ''))
  }
}

async function watch(client: ApiClient, query: WatchQuery, flags: ParsedFlags, io: Io): Promise<number> {
  const argv = flags.positional
  const shell = flagIsOn(flags, 'shell')
  if (argv.length > 0) io.detachOutput?.()
  let hasResponded = false
  const live = liveQuery(query, {
    source: sourceOf(client, query),
    clock: commandClock,
    onResponse: () => (hasResponded = true),
    onError: error => {
      // Give up if the agent never responded, since the address is probably wrong. Otherwise it may come back.
      if (!hasResponded) throw error
      io.err(`watch: ${errorMessage(error)}\n`)
    },
  })
  for await (const { data, index } of handlerInputs(query, live.results(io.interrupted))) {
    if (argv.length === 0) {
      printJson(io, data, ' '.repeat(4))
      return 0
    }
    const input = await openInput(`${jsonText(data)}\n`)
    // The handler would miss a signal that has arrived meanwhile.
    if (io.interrupted.aborted) return 0
    const child = startChild(argv, { shell, env: { ...io.env, CONSUL_INDEX: index }, input })
    const failure = failureOf(await child.exited)
    if (io.interrupted.aborted || child.wasTerminated()) return 0
    if (failure !== undefined) {
      io.err(`Error executing handler: ${failure}\n`)
      return 1
    }
  }
  return 0
}

const sourceOf = (client: ApiClient, query: WatchQuery): WatchSource => ({
  get: async (target, signal) => {
    const response = await watchRequest(client, target, signal)
    if (!isResult(query, response.status)) throw unexpected(response)
    return { ...response, index: String(response.headers['x-consul-index'] ?? '') }
  },
})
