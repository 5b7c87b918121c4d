import { createSecureContext } from 'node:tls'
import type { CheckTls, RunContext } from '../../src/checks/index.js'
import { runPolledCheck } from '../../src/checks/runners.js'
import type { CheckKindOptions, PolledOptions } from '../../src/checks/schema/index.js'
import { completeCheck } from '../../src/config/complete/index.js'
import type { CheckDefinition } from '../../src/config/index.js'

/** A complete check definition of the given kind. It belongs to the service `web` unless overridden. */
export const definition = (kind: CheckKindOptions, overrides: Partial<CheckDefinition> = {}): CheckDefinition => ({
  id: 'c',
  name: 'c',
  notes: '',
  serviceId: 'web',
  token: '',
  status: 'critical',
  kind,
  successBeforePassing: 0,
  failuresBeforeWarning: 0,
  failuresBeforeCritical: 0,
  outputMaxSize: 4096,
  written: {},
  ...overrides,
})

/** Options of a TCP check that never really runs. */
export const someTcp = (interval: number): Extract<CheckKindOptions, { type: 'tcp' }> => ({
  type: 'tcp',
  address: '127.0.0.1:1',
  useTls: false,
  tlsServerName: '',
  tlsSkipVerify: false,
  interval,
  timeout: 1000,
})

const trusting = createSecureContext()

/** Trusts Node's default CAs and presents no client certificate. */
export const plainTls: CheckTls = { context: () => trusting, trustedCas: () => [], serverName: () => '' }

/** A run context that is never aborted. */
export const context = (outputMaxSize = 4096, tls = plainTls): RunContext => ({
  signal: new AbortController().signal,
  outputMaxSize,
  tls,
})

/** Runs a check that is written as in a file. */
export function runWritten(written: object, tls = plainTls) {
  const { definition } = completeCheck({ name: 'c', interval: '1s', ...written }, { checkOutputMaxSize: 4096 })
  return runPolledCheck(definition?.kind as PolledOptions, context(4096, tls))
}
