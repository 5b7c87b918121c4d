import { isIP } from 'node:net'
import { errorCode } from '../lib/errors.js'
import { parseHostPort } from '../lib/net/host-port.js'
import { runProcess, type ProcessResult } from '../lib/process/process.js'
import { TailBuffer } from '../lib/process/tail-buffer.js'
import type { AddressLookup } from './provider.js'

const timeoutMs = 30_000
const maxOutputBytes = 1024 * 1024

/** Runs a program that prints IP addresses, each with an optional port and optionally in double quotes. */
export const execLookup =
  (args: readonly string[]): AddressLookup =>
  async ({ env, signal }) => {
    const errors = new TailBuffer(maxOutputBytes)
    const limits = { env, signal, errors, timeout: timeoutMs, outputMaxSize: maxOutputBytes, usesPipes: true }
    const { outcome, output } = await runProcess(args, limits)
    if (outcome.type !== 'exit' || outcome.code !== 0)
      throw new Error([failureOf(outcome), errors.text().trim()].filter(Boolean).join(': '))
    if (output.total > maxOutputBytes) throw new Error(`the program printed more than ${maxOutputBytes} bytes`)
    return (output.text().match(/\S+/g) ?? []).map(word => {
      const address = word.replace(/^"(.*)"$/, '$1')
      if (isIP(parseHostPort(address, 1)?.host ?? '') !== 0) return address
      throw new Error(`the program must print IP addresses, found ${word}`)
    })
  }

function failureOf(outcome: ProcessResult['outcome']): string {
  if (outcome.type === 'exit') return `the program exited with code ${outcome.code}`
  if (outcome.type === 'signal') return `the program was killed by ${outcome.signal}`
  if (outcome.type === 'no-start')
    return `cannot start the program (${errorCode(outcome.error) ?? outcome.error.message})`
  return `the program did not finish within ${timeoutMs / 1000} s`
}
