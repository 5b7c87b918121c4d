import { supports } from '../../lib/platform/index.js'
import { runProcess } from '../../lib/process/process.js'

/** Returns what a program of systemd prints, or '' on a platform without systemd. */
export async function systemdOutput(command: readonly string[]): Promise<string> {
  if (!supports('systemd')) return ''
  const limits = { signal: new AbortController().signal, timeout: 5000, outputMaxSize: 100_000 }
  return (await runProcess(command, limits)).output.text()
}
