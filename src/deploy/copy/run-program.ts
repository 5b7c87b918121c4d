import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { failureOf, startChild } from '../../lib/process/child.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import type { Environment } from './access.js'
import type { Failure } from './failure.js'

/** Between SIGTERM and SIGKILL. */
const graceMs = 2000
const maxOutputLength = 2000
/** Secrets are masked in a longer piece than is shown, because one that has lost its start is not recognized. */
const maskedBytes = 64 * 1024
/** A shorter value could be any word of the output. */
const minSecretLength = 6

export interface ProgramOptions {
  readonly env: Environment
  readonly cwd: string
  readonly timeoutMs: number
}

/**
 * Resolves with undefined on success. The program ends with this process, even after SIGKILL.
 * @throws the reason of `signal`, once the program has exited
 */
export async function runProgram(
  argv: readonly string[],
  { env, cwd, timeoutMs }: ProgramOptions,
  signal: AbortSignal,
): Promise<Failure | undefined> {
  signal.throwIfAborted()
  // A pipe would stay open while ssh shares a connection in the background.
  const log = path.join(os.tmpdir(), `muster-deploy-${randomUUID()}`)
  const output = fs.openSync(log, 'ax+', 0o600)
  try {
    fs.unlinkSync(log)
    const child = startChild(argv, {
      shell: false,
      cwd,
      env,
      output,
      grace: graceMs,
      supervision: 'group',
      endsWithParent: true,
    })
    const exit = await withTimeout(signal, timeoutMs, limited => {
      limited.addEventListener('abort', () => void child.stop())
      return child.exited
    })
    signal.throwIfAborted()
    const reason = child.wasTerminated() ? `it has not ended within ${timeoutMs / 1000} s` : failureOf(exit)
    return reason === undefined ? undefined : { cause: 'other', reason, output: readTail(output, env) }
  } finally {
    fs.closeSync(output)
  }
}

function readTail(descriptor: number, env: Environment): string {
  const buffer = Buffer.alloc(maskedBytes)
  const position = Math.max(0, fs.fstatSync(descriptor).size - maskedBytes)
  let text = buffer.toString('utf8', 0, fs.readSync(descriptor, buffer, { position }))
  for (const [name, value = ''] of Object.entries(env))
    if (/(?:TOKEN|SECRET|PASSWORD|PASS|_KEY)$/.test(name) && value.length >= minSecretLength)
      text = text.replaceAll(value, '<hidden>')
  return withoutRequestSecrets(text.replaceAll('\r', '').trim()).slice(-maxOutputLength)
}
