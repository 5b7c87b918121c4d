import { jsonOf } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import type { EventJson } from '../../model/api/data.js'
import { jobEvent, type JobLocation } from '../../model/consumers/exec-job.js'
import type { ApiClient } from '../api/client.js'
import { kvQuery, kvWrite } from '../../api-client/kv.js'
import { commandClock } from '../../lib/async/clock.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'

/** A remote exec job. Agents read it from the KV store. The field names are Consul's. */
export interface ExecJobSpec {
  readonly Command: string
  /** A base64-encoded script, or null for a command. */
  readonly Script: string | null
  /** Executable and arguments, for a job without a shell. */
  readonly Args: readonly string[]
  /** Nanoseconds. */
  readonly Wait: number
}

/** Regular expressions that select the agents to run the job. '' matches all. */
export interface NodeFilter {
  readonly node: string
  readonly service: string
  readonly tag: string
}

/** A job status update written by an agent. */
export type ExecReport =
  | { readonly kind: 'ack'; readonly node: string }
  /** Empty output is a heartbeat. */
  | { readonly kind: 'output'; readonly node: string; readonly text: string }
  | { readonly kind: 'exit'; readonly node: string; readonly code: number }

/**
 * Writes the job for agents to read when they receive the event.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function writeJob(client: ApiClient, { prefix, session }: JobLocation, job: ExecJobSpec): Promise<void> {
  if (
    !(await kvWrite(client, 'PUT', `${prefix}/${session}/job`, { acquire: session }, Buffer.from(JSON.stringify(job))))
  ) {
    throw new MusterError('CLI_EXEC', `the session could not acquire the key ${prefix}/${session}/job`)
  }
}

/**
 * Fires the event that points agents to the job, and returns the event ID.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function announceJob(
  client: ApiClient,
  { prefix, session }: JobLocation,
  filter: NodeFilter,
): Promise<string> {
  const query = Object.fromEntries(Object.entries(filter).filter(([, pattern]) => pattern !== ''))
  const body = JSON.stringify({ Prefix: prefix, Session: session })
  return jsonOf<EventJson>(await client.request('PUT', `/v1/event/fire/${jobEvent}`, query, body)).ID
}

/** Reads the agents' reports for a job, returning each once. */
export class ExecReportReader {
  readonly #client: ApiClient
  readonly #prefix: string
  readonly #seen = new Set<string>()
  readonly #pacer = new PollPacer(commandClock)
  #index = ''

  constructor(client: ApiClient, { prefix, session }: JobLocation) {
    this.#client = client
    this.#prefix = `${prefix}/${session}/`
  }

  /** Blocks for new reports and returns them, with exit codes last. Rejects if `signal` is aborted. */
  async next(signal: AbortSignal): Promise<readonly ExecReport[]> {
    await this.#pacer.next(this.#index, signal)
    const { pairs, index } = await kvQuery(
      this.#client,
      this.#prefix,
      { recurse: '', ...(this.#index !== '' && { index: this.#index, wait: '10s' }) },
      signal,
    )
    this.#index = index
    const fresh = pairs.filter(({ key }) => !this.#seen.has(key))
    for (const { key } of fresh) this.#seen.add(key)
    const reports = fresh.flatMap(({ key, value }) => reportIn(key.slice(this.#prefix.length), value))
    return [...reports.filter(({ kind }) => kind !== 'exit'), ...reports.filter(({ kind }) => kind === 'exit')]
  }
}

/** Parses `<node>/ack`, `<node>/out/00000` and `<node>/exit`, and ignores other keys. */
function reportIn(key: string, value: Buffer): readonly ExecReport[] {
  const [node = '', kind = '', chunk] = key.split('/')
  if (kind === 'ack') return [{ kind: 'ack', node }]
  if (kind === 'out' && chunk !== undefined) return [{ kind: 'output', node, text: value.toString('utf8') }]
  const code = Number(value.toString('utf8'))
  return kind === 'exit' && Number.isInteger(code) ? [{ kind: 'exit', node, code }] : []
}
