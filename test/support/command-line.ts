import { Readable } from 'node:stream'
import { dispatch } from '../../src/cli/dispatch.js'
import { renderText } from '../../src/cli/output/style.js'
import type { RunResult } from './run.js'

/**
 * Runs a muster command in this process, and returns its output and exit code. This is ten times faster than
 * `musterProcess`. `port` is the agent's HTTP port.
 */
export async function commandLine(
  args: readonly string[],
  options: {
    readonly port?: number
    readonly input?: string
    readonly cwd?: string
    /** The width of the terminal. By default, the output goes to a pipe. */
    readonly width?: number
    /** Whether both streams may use color. */
    readonly color?: boolean
    readonly interrupted?: AbortSignal
    readonly env?: Readonly<Record<string, string | undefined>>
  } = {},
): Promise<RunResult> {
  const { port } = options
  let out = ''
  let err = ''
  const code = await dispatch(args, {
    out: data => {
      out += typeof data === 'string' ? renderText(data) : Buffer.from(data).toString()
    },
    err: text => {
      err += renderText(text)
    },
    stdin: Readable.from([Buffer.from(options.input ?? '')]),
    env: { HOME: '/', MUSTER_HTTP_ADDR: port === undefined ? '' : `127.0.0.1:${port}`, ...options.env },
    cwd: options.cwd ?? '/',
    color: options.color === true,
    errColor: options.color === true,
    width: options.width,
    interrupted: options.interrupted ?? new AbortController().signal,
  })
  return { code, out, err }
}
