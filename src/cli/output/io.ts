import type { Readable } from 'node:stream'
import { renderText } from './style.js'
import { workingDirectory } from '../../lib/fs/paths.js'
import { withoutJoinTokens } from '../../lib/text/request-secrets.js'
import { platform } from '../../lib/platform/index.js'
import { detachOutput, writeStandard } from '../../lib/process/standard-streams.js'

/**
 * A command's environment. Results go to `out`, errors and warnings to `err`; neither adds a newline. Control
 * characters in strings are always escaped. Bytes are written unchanged, except to a terminal, where they are escaped
 * like strings. Join tokens are masked in `err`.
 */
export interface Io {
  readonly out: (text: string | Uint8Array) => void
  readonly err: (text: string) => void
  readonly stdin: Readable
  readonly env: Readonly<Record<string, string | undefined>>
  /** Absolute, or '.' if the directory has been deleted: resolving a relative path against that throws. */
  readonly cwd: string
  /** Whether `out` may use color: it is a terminal, and color is not disabled, for example by NO_COLOR. */
  readonly color: boolean
  /** The same for `err`, which may be redirected by itself. */
  readonly errColor: boolean
  /** Terminal width in columns, or undefined if `out` is not a terminal. */
  readonly width: number | undefined
  /** Aborted on the first SIGINT or SIGTERM. A second signal terminates the process immediately. */
  readonly interrupted: AbortSignal
  /** For a command that supervises something: from now on, a closed or full output neither ends nor delays it. */
  readonly detachOutput?: () => void
  /** For a command that only prints, and never ends by itself: from now on, it exits with 0 when its pipe is closed. */
  readonly exitOnClosedOutput?: () => void
}

const allowsColor = ({ isTTY }: NodeJS.WriteStream): boolean =>
  isTTY && process.env.NO_COLOR === undefined && process.env.TERM !== 'dumb'

export function processIo(): Io {
  const interrupted = new AbortController()
  return {
    out: data => {
      writeStandard(
        'stdout',
        typeof data === 'string'
          ? renderText(data)
          : process.stdout.isTTY
            ? renderText(Buffer.from(data).toString())
            : data,
      )
    },
    err: text => {
      writeStandard('stderr', renderText(withoutJoinTokens(text)))
    },
    // Node.js opens the stream on first use, and most commands read no input.
    get stdin() {
      return process.stdin
    },
    detachOutput,
    exitOnClosedOutput: () => {
      process.stdout.on('error', () => process.exit(0))
    },
    env: process.env,
    cwd: workingDirectory(),
    color: allowsColor(process.stdout),
    // Node.js opens this stream on first use, too.
    get errColor() {
      return allowsColor(process.stderr)
    },
    // A terminal that has no size, such as that of some containers, reports 0 columns.
    width: process.stdout.isTTY ? process.stdout.columns || 80 : undefined,
    get interrupted() {
      listenOnce(interrupted)
      return interrupted.signal
    },
  }
}

let listening = false

/** Includes SIGTERM because service managers use it to stop commands, which must not count as a failure. */
const { stopSignals } = platform.processes

// Installed on first use, so that other commands keep the default Ctrl-C behavior.
function listenOnce(interrupted: AbortController): void {
  if (listening) return
  listening = true
  const interrupt = (): void => {
    for (const signal of stopSignals) process.off(signal, interrupt)
    interrupted.abort()
  }
  for (const signal of stopSignals) process.on(signal, interrupt)
}
