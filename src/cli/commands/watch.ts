import { MusterError, errorMessage } from '../../common/errors.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../common/flags.js'
import { jsonText } from '../../common/json/write.js'
import { parseBool } from '../../common/parse-bool.js'
import {
  parseWatchBody,
  indexOf,
  nextPosition,
  waitParameters,
  watchPlan,
  type Position,
  type WatchQuery,
} from '../../watch/index.js'
import { failureOf, startChild } from '../child.js'
import { Client, unexpected, type Query } from '../client.js'
import { clientFlags, serverFlags } from '../client-settings.js'
import type { Command } from '../command.js'
import { printJson } from '../format.js'
import type { Io } from '../io.js'
import { commandClock } from '../../common/clock.js'
import { pause } from '../../common/pause.js'
import { PollPacer } from '../../common/poll-pacer.js'

/** String flags that map directly to keys of a watch definition. */
const stringFlags = ['type', 'key', 'prefix', 'service', 'state', 'name'] as const

export const command: Command = {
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
    {
      name: 'type',
      type: 'string',
      placeholder: 'TYPE',
      help: 'key, keyprefix, services, nodes, service, checks, event or agent_service',
    },
    { name: 'key', type: 'string', placeholder: 'KEY', help: 'with key: the key to watch' },
    { name: 'prefix', type: 'string', placeholder: 'PREFIX', help: 'with keyprefix: the prefix to watch' },
    {
      name: 'service',
      type: 'string',
      placeholder: 'NAME',
      help: 'with service and checks: the service name; with agent_service: the ID of a service on the agent',
    },
    {
      name: 'tag',
      type: 'string',
      repeatable: true,
      placeholder: 'TAG',
      help: 'with service: only instances with this tag; repeatable',
    },
    { name: 'passingonly', type: 'string', placeholder: 'true|false', help: 'with service: only passing instances' },
    { name: 'state', type: 'string', placeholder: 'STATE', help: 'with checks: any, passing, warning or critical' },
    {
      name: 'name',
      type: 'string',
      placeholder: 'NAME',
      help: 'with event: the name; with agent_service: the same as -service',
    },
    { name: 'shell', type: 'bool', help: 'run the program in a shell (default true)' },
    ...clientFlags,
    ...serverFlags,
  ],
  runsProgram: true,
  async run(flags, io) {
    const query = queryOf(flags)
    const client = await Client.connect(flags, io)
    try {
      return await watch(client, query, flags, io)
    } catch (error) {
      if (io.interrupted.aborted) return 0
      throw error
    }
  },
}

function queryOf(flags: ParsedFlags): WatchQuery {
  const given = flagValue(flags, 'passingonly') ?? 'false'
  const passing = parseBool(given)
  if (passing === undefined) throw new MusterError('USAGE', `-passingonly: "${given}" is neither true nor false`)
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

/** Backoff after a failed request: this base times the square of the failure count, up to the limit. */
const retryBase = 5000
const retryLimit = 180_000

async function watch(client: Client, query: WatchQuery, flags: ParsedFlags, io: Io): Promise<number> {
  const words = flags.positional
  const shell = flagValue(flags, 'shell') === undefined || flagIsSet(flags, 'shell')
  const [path = '', search] = query.path.split('?')
  const parameters = listsOf(new URLSearchParams(search))
  let position: Position | undefined
  let given: string | undefined
  let before: unknown
  let failures = 0
  const pacer = new PollPacer(commandClock)
  for (;;) {
    await pacer.next(position?.value ?? '', io.interrupted)
    let answer: Awaited<ReturnType<Client['request']>>
    try {
      answer = await client.request(
        'GET',
        path,
        { ...parameters, ...waitParameters(position) },
        undefined,
        io.interrupted,
      )
      if (answer.status !== 200 && (answer.status !== 404 || query.byHash === true)) throw unexpected(answer)
      failures = 0
    } catch (error) {
      // Give up if the agent never responded, since the address is probably wrong. Otherwise it may come back.
      if (given === undefined || io.interrupted.aborted) throw error
      io.err(`watch: ${errorMessage(error)}\n`)
      position = undefined
      await pause(commandClock, Math.min(retryBase * (++failures) ** 2, retryLimit), io.interrupted)
      continue
    }
    const body: unknown = answer.status === 404 ? null : parseWatchBody(query, answer.body)
    position = nextPosition(query, String(answer.headers['x-consul-index'] ?? ''), body)
    const data = query.pick(body, answer.status === 200)
    const text = jsonText(data)
    if (text === given) continue
    const shown = given === undefined || query.news === undefined ? data : query.news(before, data)
    given = text
    before = data
    if (shown === undefined) continue
    if (words.length === 0) {
      printJson(io, shown, ' '.repeat(4))
      return 0
    }
    const child = startChild(words, {
      shell,
      env: { ...io.env, CONSUL_INDEX: indexOf(position) },
      input: `${jsonText(shown)}\n`,
    })
    const failure = failureOf(await child.ended)
    if (io.interrupted.aborted || child.wasTold()) return 0
    if (failure !== undefined) {
      io.err(`Error executing handler: ${failure}\n`)
      return 1
    }
  }
}

const listsOf = (search: URLSearchParams): Query =>
  Object.fromEntries([...new Set(search.keys())].map(name => [name, search.getAll(name)]))
