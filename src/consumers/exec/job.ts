import type { JobLocation } from '../../model/consumers/exec-job.js'
import { tryParseJson, fieldsOf } from '../../lib/data/plain-data.js'
import { isUuid } from '../../lib/text/uuid.js'

/** What to run: a shell command line, an executable with arguments, or a script. */
export type ExecWork =
  | { readonly type: 'command'; readonly line: string }
  | { readonly type: 'program'; readonly args: readonly string[] }
  | { readonly type: 'script'; readonly text: Buffer }

export interface ExecJob {
  readonly work: ExecWork
  /** Milliseconds without any output after which the caller gives up. */
  readonly wait: number
}

/** The default for a job's `wait`, and its allowed range. */
const defaultWaitMs = 2000
const waitLimitsMs = { min: 500, max: 120_000 }

/** Parses a job's KV location from a base64 event payload; undefined if the payload is invalid. */
export function readJobLocation(payload: string): JobLocation | undefined {
  const { Prefix, Session } = fieldsOf(tryParseJson(Buffer.from(payload, 'base64').toString()))
  if (typeof Prefix !== 'string' || typeof Session !== 'string' || Prefix === '' || !isUuid(Session)) return undefined
  return { prefix: Prefix, session: Session }
}

/** Parses the value of a job key, which uses Consul's names and units; undefined if it specifies nothing to run. */
export function readJob(value: Buffer): ExecJob | undefined {
  const { Command, Args, Script, Wait } = fieldsOf(tryParseJson(value.toString()))
  const wait =
    typeof Wait === 'number' && Wait > 0
      ? Math.min(Math.max(Wait / 1e6, waitLimitsMs.min), waitLimitsMs.max)
      : defaultWaitMs
  if (typeof Script === 'string' && Script !== '')
    return { work: { type: 'script', text: Buffer.from(Script, 'base64') }, wait }
  if (Array.isArray(Args) && Args.length > 0 && Args.every(arg => typeof arg === 'string'))
    return { work: { type: 'program', args: Args }, wait }
  return typeof Command === 'string' && Command !== '' ? { work: { type: 'command', line: Command }, wait } : undefined
}
