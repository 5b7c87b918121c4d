import fs from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { formatDuration, type Duration, milliseconds } from '../../lib/time/duration.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { boolFlag, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { makePrivate } from '../../lib/fs/private-files.js'
import { packTar, type TarFile } from '../../backup/index.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { flagIsOn, flagDuration } from '../input/flag-values.js'
import { capture, targets, type CaptureTarget } from './capture.js'

export const command: CliCommand = {
  usage: 'debug [options]',
  description:
    'Captures the state, members, metrics and logs of a running agent for troubleshooting. The capture contains no KV values, tokens or passwords.',
  examples: [
    ['muster debug', 'two minutes, into a .tar.gz in this directory'],
    ['muster debug -duration=30s -interval=5s -capture=metrics -capture=logs', 'metrics and logs only'],
  ],
  flags: [
    stringFlag('capture', 'PART', `${targets.join(', ')}; repeatable (default: all)`, { repeatable: true }),
    stringFlag('duration', 'DURATION', 'how long to capture, at least 10s (default 2m)'),
    stringFlag('interval', 'DURATION', 'interval between metrics captures, at least 5s (default 30s)'),
    stringFlag(
      'output',
      'NAME',
      'name of the directory, or of the archive without .tar.gz (default: consul-debug-<time>)',
    ),
    boolFlag('archive', 'one .tar.gz instead of a directory (default true)'),
    ...clientFlags,
  ],
  rejectsArguments: 'specify the output name with -output',
  async run(flags, io) {
    const plan = {
      targets: selectedTargets(flags),
      duration: durationOf(flags, 'duration', 10_000) ?? milliseconds(120_000),
      interval: durationOf(flags, 'interval', 5000) ?? milliseconds(30_000),
    }
    const archive = flagIsOn(flags, 'archive')
    const name = flagValue(flags, 'output') ?? `consul-debug-${Math.floor(Date.now() / 1000)}`
    const output = path.resolve(io.cwd, archive ? `${name}.tar.gz` : name)
    const client = await ApiClient.connect(flags, io)
    const { Config } = await client.get<AgentSelfJson>('/v1/agent/self')
    const metadata = {
      AgentVersion: Config.MusterVersion ?? Config.Version,
      Interval: formatDuration(plan.interval),
      Duration: formatDuration(plan.duration),
      Targets: plan.targets,
    }
    await reserve(output, archive)
    try {
      io.out(
        [
          '==> Starting debugger and capturing static information...',
          `     Agent Version: '${metadata.AgentVersion}'`,
          `          Interval: '${metadata.Interval}'`,
          `          Duration: '${metadata.Duration}'`,
          `            Output: '${path.basename(output)}'`,
          `           Capture: '${plan.targets.join(', ')}'`,
          '',
        ].join('\n'),
      )
      const files = await capture(client, plan, io)
      await write(output, archive, [
        { name: 'index.json', data: Buffer.from(JSON.stringify(metadata, null, 2)) },
        ...files,
      ])
    } catch (error) {
      await fs.rm(output, { recursive: true, force: true })
      throw error
    }
    io.out(`Saved debug ${archive ? 'archive' : 'directory'}: ${path.basename(output)}\n`)
    return 0
  },
}

function selectedTargets(flags: ParsedFlags): readonly CaptureTarget[] {
  const words = (flags.values.get('capture') ?? []).flatMap(text => text.split(',')).map(word => word.trim())
  const invalid = words.find(word => !targets.some(target => target === word))
  if (invalid !== undefined)
    throw new MusterError('USAGE', `-capture: "${invalid}" is not known`, { hint: `use ${targets.join(', ')}` })
  return words.length === 0 ? targets : targets.filter(target => words.includes(target))
}

const durationOf = (flags: ParsedFlags, name: string, min: number): Duration | undefined =>
  flagDuration(flags, name, { isAllowed: ms => ms >= min, range: `of ${min / 1000}s or more` })

/**
 * Creates the empty archive or directory up front, so that a bad path fails before the capture starts.
 * @throws MusterError CLI_DEBUG
 */
async function reserve(output: string, archive: boolean): Promise<void> {
  try {
    if (archive) await (await fs.open(output, 'wx', 0o600)).close()
    else await fs.mkdir(output, { mode: 0o700 })
    await makePrivate(output, !archive)
  } catch (cause) {
    if (errorCode(cause) === 'EEXIST')
      throw new MusterError('CLI_DEBUG', `${output} already exists`, {
        cause,
        hint: 'choose another name with -output',
      })
    throw new MusterError('CLI_DEBUG', `${output} cannot be written: ${errorMessage(cause)}`, {
      cause,
      hint: 'set -output to a path in a writable directory',
    })
  }
}

/** Writes the files so that only their owner can read them. */
async function write(output: string, archive: boolean, files: readonly TarFile[]): Promise<void> {
  if (archive) {
    const folder = path.basename(output, '.tar.gz')
    const packed = packTar(
      files.map(({ name, data }) => ({ name: `${folder}/${name}`, data })),
      Math.floor(Date.now() / 1000),
    )
    await fs.writeFile(output, await promisify(gzip)(packed), { mode: 0o600 })
    return
  }
  for (const { name, data } of files) {
    const file = path.join(output, name)
    await fs.mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
    await fs.writeFile(file, data, { mode: 0o600 })
  }
}
