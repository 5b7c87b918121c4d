import fs from 'node:fs'
import path from 'node:path'

/** Returns the flags for Node.js in the text of a launcher. */
export const flagsIn = (launcher: string): readonly string[] => launcher.match(/--[a-z][\w=-]*/g) ?? []

/** Returns Node's arguments for the `dist/muster.js` of a checkout, with the flags of that checkout's launcher. */
export function launchArguments(program: string): readonly string[] {
  const launcher = path.resolve(program, '../../packaging/bin/muster')
  return [...(fs.existsSync(launcher) ? flagsIn(fs.readFileSync(launcher, 'utf8')) : []), program]
}

/** Returns the command for a Consul binary or a build of muster. */
export const commandOf = (program: string): readonly [string, ...string[]] =>
  program.endsWith('.js') ? [process.execPath, ...launchArguments(program)] : [program]
