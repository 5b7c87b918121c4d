import { isIP } from 'node:net'
import { errorCode } from '../lib/errors.js'
import { parseHostPort } from '../lib/net/host-port.js'
import { runProcess, type ProcessEnd } from '../lib/process/process.js'
import { TailBuffer } from '../lib/process/tail-buffer.js'
import type { Lookup } from './provider.js'

const timeoutMs = 30_000
const maxOutputBytes = 1024 * 1024

/** Runs a program that prints IP addresses, each with an optional port and optionally in double quotes. */
export const execLookup =
  (args: readonly string[]): Lookup =>
  async ({ env, signal }) => {
    const errors = new TailBuffer(maxOutputBytes)
    const limits = { env, signal, errors, timeout: timeoutMs, outputMaxSize: maxOutputBytes, usesPipes: true }
    const { how, output } = await runProcess(args, limits)
    if (how.type !== 'exit' || how.code !== 0)
      throw new Error([failureOf(how), errors.text().trim()].filter(Boolean).join(': '))
    if (output.total > maxOutputBytes) throw new Error(`the program printed more than ${maxOutputBytes} bytes`)
    return (output.text().match(/\S+/g) ?? []).map(word => {
      const address = word.replace(/^"(.*)"$/, '$1')
      if (isIP(parseHostPort(address, 1)?.host ?? '') !== 0) return address
      throw new Error(`the program must print IP addresses, found ${word}`)
    })
  }

function failureOf(how: ProcessEnd['how']): string {
  if (how.type === 'exit') return `the program exited with code ${how.code}`
  if (how.type === 'signal') return `the program was killed by ${how.signal}`
  if (how.type === 'no-start') return `cannot start the program (${errorCode(how.error) ?? how.error.message})`
  return `the program did not finish within ${timeoutMs / 1000} s`
}
