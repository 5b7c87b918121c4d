import os from 'node:os'
import { sep } from 'node:path'
import type { Signal, RunSettings, LogSettings, ExecSettings } from '../../consumers/standalone/index.js'
import { defaultRetry, type RetryPolicy } from '../../consumers/template/index.js'
import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { maxTimerMs, timerDelay } from '../../lib/async/clock.js'
import { assertSupported, platform } from '../../lib/platform/index.js'
import { flagDuration } from '../input/flag-values.js'

/* Converts flags to settings. Each function throws MusterError USAGE for an invalid value. */

const isSignal = (name: string): name is NodeJS.Signals => Object.hasOwn(os.constants.signals, name)

function signalOf(flags: ParsedFlags, name: string): Signal | undefined {
  const text = flagValue(flags, name)?.toUpperCase()
  if (text === '' || text === 'SIGNULL') return 'none'
  if (text === undefined || isSignal(text)) return text
  assertSupported('signal', `-${name} ${text}`, 'remove it')
  throw new MusterError('USAGE', `-${name}: "${text}" is not a signal`, { hint: 'write e.g. SIGUSR2' })
}

function durationOf(flags: ParsedFlags, name: string, defaultValue: number): number {
  return timerDelay(flagDuration(flags, name, { isAllowed: ms => ms >= 0, hint: 'write e.g. 10s' }) ?? defaultValue)
}

export function signalsOf(flags: ParsedFlags, hasChild: boolean): RunSettings['signals'] {
  const catchable = (name: string, defaultValue: Signal): Signal => {
    // An empty name frees the signal for a child.
    const signal = flagValue(flags, name) === '' && !hasChild ? defaultValue : (signalOf(flags, name) ?? defaultValue)
    return signal === 'SIGKILL' || signal === 'SIGSTOP' ? 'none' : signal
  }
  const reload = catchable('reload-signal', 'SIGHUP')
  const kill = catchable('kill-signal', 'SIGINT')
  if (platform.processes.reloadSignal === undefined) return { reload: 'none', kill }
  if (reload === 'none' || ![kill, 'SIGINT', 'SIGTERM'].includes(reload)) return { reload, kill }
  throw new MusterError('USAGE', `-reload-signal: "${reload}" is not a signal that is free for this purpose`, {
    hint: 'write e.g. SIGUSR2',
  })
}

export function retryPolicy(flags: ParsedFlags): RetryPolicy {
  const attempts = Number(flagValue(flags, 'consul-retry-attempts') ?? defaultRetry.attempts)
  return {
    min: durationOf(flags, 'consul-retry-backoff', 0) || defaultRetry.min,
    max: durationOf(flags, 'consul-retry-max-backoff', defaultRetry.max) || maxTimerMs,
    attempts: flagValue(flags, 'consul-retry') === 'false' ? 0 : attempts > 0 ? attempts : Infinity,
  }
}

export function logSettings(flags: ParsedFlags): LogSettings {
  const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const
  const text = flagValue(flags, 'log-level') ?? 'warn'
  const level = levels.find(one => one === text.toLowerCase().replace(/^err$/, 'error'))
  if (level === undefined)
    throw new MusterError('USAGE', `-log-level: "${text}" is not known`, { hint: `${levels.join(', ')} are allowed` })
  const path = flagValue(flags, 'log-file') ?? ''
  const file = {
    path: path.endsWith('/') || path.endsWith(sep) ? `${path}consul-template.log` : path,
    rotateBytes: Number(flagValue(flags, 'log-rotate-bytes') ?? 0),
    rotateDuration: durationOf(flags, 'log-rotate-duration', 0) || 24 * 3_600_000,
    rotateMaxFiles: Number(flagValue(flags, 'log-rotate-max-files') ?? 0),
  }
  return { level, file: path === '' ? undefined : file }
}

export function execSettings(flags: ParsedFlags): ExecSettings | undefined {
  const list = (name: string): readonly string[] => flags.values.get(name) ?? []
  const settings = {
    command: list('exec'),
    env: {
      isPristine: flagIsSet(flags, 'exec-env-pristine'),
      allowlist: list('exec-env-allowlist'),
      denylist: list('exec-env-denylist'),
      custom: list('exec-env-custom'),
    },
    reloadSignal: signalOf(flags, 'exec-reload-signal'),
    killSignal: signalOf(flags, 'exec-kill-signal'),
    killTimeout: durationOf(flags, 'exec-kill-timeout', 30_000),
    splay: durationOf(flags, 'exec-splay', 0),
  }
  if ((settings.command[0] ?? '').trim() === '') return undefined
  if ((settings.reloadSignal ?? 'none') !== 'none')
    assertSupported('signal', '-exec-reload-signal', 'remove it, so that the child is restarted after a change')
  return settings
}
