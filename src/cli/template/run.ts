import fs from 'node:fs'
import { Writable } from 'node:stream'
import { diagnosticLine } from '../../config/index.js'
import { templateDiagnostics, Templates, type TemplateApi } from '../../consumers/template/index.js'
import { listsInstances, type TemplateStatus } from '../../consumers/model/templates.js'
import { commandClock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { limitedSignal } from '../../lib/async/limited-signal.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { createLogHub, type Logger } from '../../lib/telemetry/index.js'
import { Client } from '../api/client.js'
import type { Command } from '../command.js'
import type { Io } from '../output/io.js'
import { baselineFile, baselineFiles } from './baseline-files.js'
import { ConnectionPool } from './connection-pool.js'
import { templateFlags } from './flags.js'
import { connectionSettings, readSettings, retryPolicy, signalsOf, type TemplateSettings } from './settings.js'

/** A blocking request waits five minutes, to which the agent adds up to a sixteenth. */
const timeoutMs = { immediate: 30_000, blocking: 340_000 }

export const command: Command = {
  usage: 'template [options]',
  description:
    'Renders templates in the language of consul-template and keeps the files current, against any muster or Consul agent. '
    + 'SIGHUP reloads the templates and the connection settings. An agent can also run templates itself, from its configuration.',
  exits: [
    [0, 'stopped by a signal, or with -once: every file is current and its command succeeded'],
    [1, 'the configuration is invalid, or with -once: a template, query, check or command failed'],
  ],
  examples: [
    ['muster template -template "web.ctmpl:/etc/nginx/conf.d/web.conf:nginx -s reload"', 'keep a file current'],
    ['muster template -template web.ctmpl -dry -once', 'print the output'],
    ['muster template -config /etc/consul-template.d', "use consul-template's configuration"],
  ],
  flags: templateFlags,
  rejectsArguments:
    'muster does not supervise a child process; "muster template status" shows the templates of an agent',
  async run(given, io) {
    const settings = readSettings(given, io)
    if (flagIsSet(settings.flags, 'parse-only')) return parseOnly(settings, io)
    const logs = openLog(settings.flags, io)
    const pidFile = flagValue(settings.flags, 'pid-file')
    if (pidFile !== undefined) fs.writeFileSync(pidFile, `${process.pid}\n`)
    try {
      return await render(given, settings, logs.root, io)
    } finally {
      if (pidFile !== undefined) fs.rmSync(pidFile, { force: true })
      await logs.close()
    }
  },
}

function parseOnly({ templates }: TemplateSettings, io: Io): number {
  for (const { definition } of templates.values()) if (definition.source !== '') fs.accessSync(definition.source)
  const diagnostics = [...templates.values()].flatMap(templateDiagnostics)
  for (const diagnostic of diagnostics) io.err(`${diagnosticLine(diagnostic)}\n`)
  return diagnostics.length === 0 ? 0 : 1
}

function openLog(flags: ParsedFlags, io: Io): ReturnType<typeof createLogHub> {
  const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const
  const text = flagValue(flags, 'log-level') ?? 'warn'
  const level = levels.find(one => one === text.toLowerCase().replace(/^err$/, 'error'))
  if (level === undefined)
    throw new MusterError('USAGE', `-log-level: "${text}" is not known`, { hint: `${levels.join(', ')} are allowed` })
  const stream = new Writable({
    write: (chunk: Buffer, _, done) => {
      io.err(chunk.toString())
      done()
    },
  })
  return createLogHub({ level, json: false, stream, colors: false, clock: commandClock })
}

/** Whether `-once` has nothing left to wait for. */
const isFinished = ({ state, isTransient, isCommandPending, lastCommand, lastRender }: TemplateStatus): boolean =>
  (lastRender !== undefined || (state === 'failed' && !isTransient))
  && (!isCommandPending || (lastCommand?.failure ?? '') !== '')

async function render(given: ParsedFlags, initial: TemplateSettings, log: Logger, io: Io): Promise<number> {
  const { flags } = initial
  const once = flagIsSet(flags, 'once')
  const signals = signalsOf(flags)
  let wanted = initial.templates
  let client = new Client(await connectionSettings(flags, io), () => undefined)
  let usesAcls = false
  const pool = new ConnectionPool(async (...request) => {
    const response = await get(client, ...request)
    usesAcls ||= response.usesAcls
    return response
  }, commandClock)
  const exit = deferred<number>()
  const unfinished = new Set(wanted.keys())
  const templates: Templates = new Templates({
    ...{ api: pool.get, clock: commandClock, log, logsData: true, env: io.env, nodeName: undefined },
    ...{
      once,
      watchesSources: !once,
      retry: retryPolicy(flags),
      baselines: baselineFiles(() => usesAcls, log),
      howToAccept: destination => (once ? `delete ${baselineFile(destination)}` : `send ${signals.reload}`),
      print: flagIsSet(flags, 'dry') ? printer(io) : undefined,
    },
    onEvent: (event, destination) => {
      const status = event === 'status' ? templates.statusOf(destination) : undefined
      if (status === undefined) return
      if (status.isInvalid && wanted.get(destination)?.definition.errorFatal === true) exit.resolve(1)
      if (isFinished(status)) unfinished.delete(destination)
      if (once && unfinished.size === 0) exit.resolve(templates.statuses().every(({ state }) => state === 'ok') ? 0 : 1)
    },
  })
  const reload = async (): Promise<void> => {
    const settings = readSettings(given, io)
    client = new Client(await connectionSettings(settings.flags, io), () => undefined)
    templates.reload()
    templates.update((wanted = settings.templates))
  }
  const onReload = (): void => {
    reload().catch((error: unknown) => {
      log.error('reload failed; the running templates stay', { error: errorMessage(error) })
    })
  }
  const onKill = (): void => {
    exit.resolve(once ? 1 : 0)
  }
  io.interrupted.addEventListener('abort', onKill)
  process.on(signals.kill, onKill)
  if (!once) process.on(signals.reload, onReload)
  // A template without queries has nothing else that keeps the process alive.
  const keepAlive = setInterval(() => undefined, 3_600_000)
  templates.update(wanted)
  const code = await exit.promise
  process.off(signals.kill, onKill).off(signals.reload, onReload)
  pool.close()
  await templates.close()
  clearInterval(keepAlive)
  return code
}

const printer =
  (io: Io) =>
  (destination: string, output: Buffer): void => {
    io.out(`> ${destination}\n`)
    io.out(output)
  }

async function get(client: Client, ...[target, token, signal]: Parameters<TemplateApi>) {
  const [path = '', search] = target.split('?')
  const query = { ...Object.fromEntries(new URLSearchParams(search)), ...(listsInstances(path) && { settled: '' }) }
  const limited = limitedSignal(signal, 'index' in query ? timeoutMs.blocking : timeoutMs.immediate)
  try {
    const caller = token === '' ? client : client.holding(token)
    const { status, body, headers } = await caller.request('GET', path, query, undefined, limited.signal)
    const header = (name: string): string => String(headers[name] ?? '')
    return {
      status,
      body,
      index: header('x-consul-index'),
      hint: header('x-muster-hint'),
      isFiltered: header('x-consul-results-filtered-by-acls') === 'true',
      usesAcls: caller.hasToken || header('x-consul-default-acl-policy') === 'deny',
    }
  } finally {
    limited.release()
  }
}
