import { ownUnit, sandboxHint } from '../../lib/process/systemd-sandbox.js'

const templateUnit = 'To write and reload a system service, run the template with muster-template@.service instead'

/** What systemctl, sudo and the C library print when a command lacks a privilege. */
const denial = /access denied|authentication required|no new privileges|not permitted|permission denied|read-only file/i

/** Returns a hint to append to the error of a write, or '' unless a systemd unit may have caused it. */
export function writeHint(error: unknown, unit = ownUnit()): string {
  const hint = sandboxHint(error, unit)
  if (hint === undefined) return ''
  return unit?.user === 'root' ? `. ${hint}` : `. ${hint}. ${templateUnit}`
}

/** The same for the output of a command that failed. */
export const commandHint = (output: string, unit = ownUnit()): string =>
  unit !== undefined && unit.user !== 'root' && denial.test(output)
    ? `; systemd runs ${unit.name} without privileges. ${templateUnit}`
    : ''
