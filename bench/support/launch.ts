import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'

/** Returns the flags for an agent's Node.js in the text of a launcher. Only other commands get a minimum size. */
export const flagsIn = (launcher: string): readonly string[] =>
  launcher.match(/--(?!min-semi-space-size)[a-z][\w=-]*/g) ?? []

/** Returns Node's arguments for the `dist/muster.js` of a checkout, with the flags of that checkout's launcher. */
export function launchArguments(program: string): readonly string[] {
  const launcher = path.resolve(program, '../../packaging/bin/muster')
  return [...(fs.existsSync(launcher) ? flagsIn(fs.readFileSync(launcher, 'utf8')) : []), program]
}

export const isMuster = (program: string): boolean => program.endsWith('.js')

/** Returns the command for an agent of a Consul binary or a build of muster. */
export const commandOf = (program: string): readonly [string, ...string[]] =>
  isMuster(program) ? [process.execPath, ...launchArguments(program)] : [program]

/** Returns a Consul binary, or the launcher of a checkout after installing it in build/. */
export function executableOf(program: string, node: string): string {
  if (!isMuster(program)) return program
  const checkout = path.resolve(program, '../..')
  const tree = path.resolve('build/installed', hash('sha256', `${checkout} ${node}`))
  if (!fs.existsSync(tree)) {
    fs.cpSync(path.join(checkout, 'packaging/bin'), path.join(tree, 'bin'), { recursive: true })
    fs.mkdirSync(path.join(tree, 'lib/muster'), { recursive: true })
    fs.symlinkSync(node, path.join(tree, 'lib/muster/node'))
    fs.symlinkSync(path.dirname(program), path.join(tree, 'lib/muster/dist'))
  }
  return path.join(tree, 'bin/muster')
}

/** Resolves with the ms that a command takes, and rejects if it fails. It runs outside the checkout. */
export async function timeCommand(
  [command, ...args]: readonly [string, ...string[]],
  cwd = os.tmpdir(),
): Promise<number> {
  const startedAt = performance.now()
  await promisify(execFile)(command, args, { cwd, maxBuffer: Infinity })
  return performance.now() - startedAt
}
