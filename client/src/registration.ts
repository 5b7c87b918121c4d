import { AgentError, withContext } from './agent-error.js'
import type { Health, HealthReport } from './health.js'
import { sendHeartbeats } from './heartbeat-loop.js'
import type { LocalService } from './local-service.js'
import { pause } from './pause.js'
import { Retries, type Warn } from './retries.js'
import { isDisconnected } from './worker.js'

export interface RegisterOptions {
  /** Cancels the wait for the agent. A request in flight finishes first, and is then undone. */
  readonly signal?: AbortSignal
  /** Decides the status of the service's `ttl` check before each heartbeat. Without it, the check passes. */
  readonly health?: Health | undefined
}

/** The longest interval between renewals, in seconds. */
const renewalSeconds = 5

/**
 * A service that stays registered, and keeps the process running, until it is deregistered. In a `node:cluster` worker,
 * it also ends when the worker is disconnected, since that closes the worker's ports.
 */
export class Registration implements AsyncDisposable {
  readonly #stopped = new AbortController()
  readonly #deregistered: Promise<void>

  constructor(service: LocalService, warn: Warn) {
    this.#deregistered = renewUntil(this.#stopped.signal, service, warn).then(() => tryDeregister(service, warn))
  }

  /** Deregisters the service. A failure is a warning, so that it never hides the error that ended the scope. */
  deregister(): Promise<void> {
    this.#stopped.abort()
    return this.#deregistered
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister()
  }
}

/** Registers the service. Retries on failure, but not when the agent rejects the request. */
export async function register(service: LocalService, { signal }: RegisterOptions, warn: Warn): Promise<Registration> {
  signal?.throwIfAborted()
  const retries = new Retries(error => {
    warn(withContext(`the registration of ${service.id} is waiting for the agent`, error))
  })
  for (;;) {
    try {
      await service.register()
      await service.reportFirst(signal)
      if (signal?.aborted !== true) return new Registration(service, warn)
    } catch (error) {
      if (!(error instanceof AgentError) || error.refused) throw error
      await pause(retries.failed(error), signal)
    }
    if (signal?.aborted === true) {
      // Even a failed attempt may have registered the service, if only its response was lost.
      await tryDeregister(service, warn)
      signal.throwIfAborted()
    }
  }
}

/** The service is watched beside its heartbeats, so that a slow `health` delays no handover. */
async function renewUntil(stopped: AbortSignal, service: LocalService, warn: Warn): Promise<void> {
  const { probe, ttl } = service
  const intervalMs = Math.min(renewalSeconds, (ttl ?? Infinity) / 3) * 1000
  const retries = new Retries(error => {
    warn(withContext(`cannot renew the registration of ${service.id}; retrying`, error))
  })
  const send = (report: HealthReport | undefined) => service.report(report, stopped).then(() => ttl)
  await Promise.all([
    followChanges(stopped, service, intervalMs, probe === undefined ? retries : undefined),
    probe && sendHeartbeats({ probe, intervalMs, send, retries, warn, stopped }),
  ])
}

/** @param retries undefined if the heartbeats report the failures */
async function followChanges(
  stopped: AbortSignal,
  service: LocalService,
  intervalMs: number,
  retries: Retries | undefined,
): Promise<void> {
  for (;;) {
    await service.untilChanged(intervalMs, stopped)
    if (isDisconnected()) return
    try {
      stopped.throwIfAborted()
      await service.renew(stopped)
      retries?.succeeded()
    } catch (error) {
      if (stopped.aborted) return
      if (!(error instanceof AgentError)) throw error
      retries?.failed(error)
    }
  }
}

async function tryDeregister(service: LocalService, warn: Warn): Promise<void> {
  try {
    await service.deregister()
  } catch (error) {
    if (!(error instanceof AgentError)) throw error
    warn(withContext(`cannot deregister ${service.id}`, error))
  }
}
