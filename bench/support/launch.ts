import { execFile } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'

/** Returns the flags for Node.js in the text of a launcher. */
export const flagsIn = (launcher: string): readonly string[] => launcher.match(/--[a-z][\w=-]*/g) ?? []

/** Returns Node's arguments for the `dist/muster.js` of a checkout, with the flags of that checkout's launcher. */
export function launchArguments(program: string): readonly string[] {
  const launcher = path.resolve(program, '../../packaging/bin/muster')
  return [...(fs.existsSync(launcher) ? flagsIn(fs.readFileSync(launcher, 'utf8')) : []), program]
}

export const isMuster = (program: string): boolean => program.endsWith('.js')

/** Returns the command for a Consul binary or a build of muster. */
export const commandOf = (program: string, node = process.execPath): readonly [string, ...string[]] =>
  isMuster(program) ? [node, ...launchArguments(program)] : [program]

/** Resolves with the ms that a command takes, and rejects if it fails. It runs outside the checkout. */
export async function timeCommand(
  [command, ...args]: readonly [string, ...string[]],
  cwd = os.tmpdir(),
): Promise<number> {
  const startedAt = performance.now()
  await promisify(execFile)(command, args, { cwd, maxBuffer: Infinity })
  return performance.now() - startedAt
}
