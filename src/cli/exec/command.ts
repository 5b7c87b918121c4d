import { MusterError, errorMessage } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { readDataText } from '../input/data-argument.js'
import { flagDuration, flagIsOn } from '../input/flag-values.js'
import { asLines } from '../output/format.js'
import { announceJob, ExecReportReader, writeJob, type ExecJobSpec, type NodeFilter, type ExecReport } from './job.js'
import { errorLines } from '../output/error-lines.js'
import type { Io } from '../output/io.js'
import { kvPath } from '../../api-client/kv.js'
import { createSession } from '../lock/session.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { printable } from '../../lib/text/printable.js'

export const command: CliCommand = {
  usage: 'exec [options] COMMAND... | -',
  description:
    'Runs a command on the nodes whose agents set "disable_remote_exec": false, and prints its output. With -, runs the script from stdin.',
  exits: [
    [0, 'the command succeeded on every node that acknowledged it'],
    [1, 'the command was not sent'],
    [2, 'the command failed on at least one node, or no node acknowledged it'],
  ],
  examples: [
    ['muster exec uptime', 'everywhere'],
    ['muster exec -service=web -tag=v1 "systemctl restart web"', 'on nodes that run a service with this tag'],
    ['muster exec -node="^db" - < backup.sh', 'run a script on nodes with matching names'],
    ['muster exec -datacenter=dc2 uptime', 'in another datacenter'],
  ],
  flags: [
    selectorFlag('node', 'REGEXP', 'only nodes whose name matches'),
    selectorFlag('service', 'REGEXP', 'only nodes with a service whose name matches'),
    selectorFlag('tag', 'REGEXP', 'only those with a matching tag; needs -service'),
    stringFlag('prefix', 'PREFIX', 'KV prefix that stores the job while it runs (default _rexec)'),
    boolFlag('shell', 'run the command in a shell (default true)'),
    stringFlag('wait', 'DURATION', 'stop after this long without a response (default 2s)'),
    stringFlag(
      'wait-repl',
      'DURATION',
      'time to let the job replicate to all servers before firing the event (default 200ms)',
    ),
    boolFlag('verbose', 'print progress messages'),
    ...clientFlags,
    ...serverFlags,
  ],
  runsProgram: true,
  async run(flags, io) {
    const prefix = (flagValue(flags, 'prefix') ?? '_rexec').replace(/^\/+|\/+$/g, '')
    const filter = nodeFilter(flags)
    const wait = flagDuration(flags, 'wait', aboveZero) ?? 2000
    const replication = flagDuration(flags, 'wait-repl', aboveZero) ?? 200
    const job = await jobOf(flags, io, wait)
    const client = await ApiClient.connect(flags, io)
    const session = await createSession(client, 'Remote Exec via muster exec', 'delete', io.interrupted)
    const logVerbose = (line: string): void => {
      if (flagIsSet(flags, 'verbose')) io.out(`${line}\n`)
    }
    const startedAt = performance.now()
    try {
      logVerbose(`Created remote execution session: ${session.id}`)
      const location = { prefix, session: session.id }
      await writeJob(client, location, job)
      logVerbose('Uploaded remote execution spec')
      await pause(commandClock, replication, io.interrupted)
      // The event has not been sent yet, so nothing runs.
      if (io.interrupted.aborted) return 1
      logVerbose(`Fired remote execution event: ${await announceJob(client, location, filter)}`)
      const code = await printReports(new ExecReportReader(client, location), wait, { io, logVerbose })
      logVerbose(`Completed in ${((performance.now() - startedAt) / 1000).toFixed(2)} seconds`)
      return code
    } finally {
      await session.close().catch((error: unknown) => {
        io.err(`Failed to destroy session: ${errorMessage(error)}\n`)
      })
      await client.request('DELETE', kvPath(`${prefix}/${session.id}/`), { recurse: '' }).catch((error: unknown) => {
        io.err(`Failed to clean up: ${errorMessage(error)}\n`)
      })
    }
  },
}

function nodeFilter(flags: ParsedFlags): NodeFilter {
  const filter = {
    node: flagValue(flags, 'node') ?? '',
    service: flagValue(flags, 'service') ?? '',
    tag: flagValue(flags, 'tag') ?? '',
  }
  if (filter.tag !== '' && filter.service === '')
    throw new MusterError('USAGE', 'Cannot provide tag filter without service filter.')
  for (const [name, pattern] of Object.entries(filter)) {
    try {
      new RegExp(pattern)
    } catch {
      throw new MusterError('USAGE', `-${name}: "${pattern}" is not a regular expression`)
    }
  }
  return filter
}

const aboveZero = { isAllowed: (ms: number) => ms > 0, range: 'above 0' }

const nanoseconds = 1e6

async function jobOf(flags: ParsedFlags, io: Io, wait: number): Promise<ExecJobSpec> {
  const words = flags.positional
  if (words.length === 0) throw new MusterError('USAGE', 'Must specify a command to execute')
  const shell = flagIsOn(flags, 'shell')
  const script = words.length === 1 && words[0] === '-' ? await readDataText('-', io) : undefined
  if (script?.trim() === '') throw new MusterError('USAGE', 'The script on standard input is empty')
  return {
    Command: shell && script === undefined ? words.join(' ') : '',
    Args: shell || script !== undefined ? [] : words,
    Script: script === undefined ? null : Buffer.from(script).toString('base64'),
    Wait: wait * nanoseconds,
  }
}

interface ExecOutput {
  readonly io: Io
  readonly logVerbose: (line: string) => void
}

/** Prints reports until none arrives for `wait`, or for twice as long while an acknowledged job is still running. */
async function printReports(reports: ExecReportReader, wait: number, { io, logVerbose }: ExecOutput): Promise<number> {
  const acknowledged = new Set<string>()
  const exits = new Map<string, number>()
  const printReport = (report: ExecReport): void => {
    const node = printable(report.node)
    if (report.kind === 'ack') {
      acknowledged.add(report.node)
      logVerbose(`==> ${node}: acknowledged`)
    } else if (report.kind === 'exit') {
      exits.set(report.node, report.code)
      io.out(`==> ${node}: finished with exit code ${report.code}\n`)
    } else if (report.text === '') logVerbose(`==> ${node}: heartbeat received`)
    else io.out(asLines(report.text.split('\n').map(line => `    ${node}: ${line}`)))
  }
  let lastReportAt = performance.now()
  for (;;) {
    const waitMs = acknowledged.size > exits.size ? 2 * wait : wait
    const remainingMs = Math.max(0, lastReportAt + waitMs - performance.now())
    const received = await withTimeout(io.interrupted, remainingMs, silence =>
      reports.next(silence).catch((error: unknown) => {
        if (!silence.aborted) throw error
      }),
    )
    if (received === undefined) break
    // A blocking query that times out does not count as a sign of life.
    if (received.length > 0) lastReportAt = performance.now()
    received.forEach(printReport)
  }
  io.out(`${exits.size} / ${acknowledged.size} node(s) completed / acknowledged\n`)
  if (io.interrupted.aborted) return 1
  if (acknowledged.size === 0) {
    const hint = 'check the filters, and that the agents have "disable_remote_exec": false; slow agents need more -wait'
    io.err(errorLines('Error', new MusterError('CLI_EXEC', 'no node acknowledged the command', { hint })))
    return 2
  }
  return exits.size === acknowledged.size && [...exits.values()].every(code => code === 0) ? 0 : 2
}
