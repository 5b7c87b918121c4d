import fs from 'node:fs'
import path from 'node:path'

/** A program and its first arguments. */
export type Command = readonly [program: string, ...args: string[]]

/**
 * Returns the `muster` of the project that contains `directory`, or else the one on the PATH.
 * @throws Error if there is none
 */
export function findMuster(directory: string, searchPath: string): Command {
  for (const project of selfAndParents(directory)) {
    // Windows cannot start the script in `.bin` without a shell.
    const script = path.join(project, 'node_modules/muster-sd/dist/muster.js')
    if (isFile(script, fs.constants.R_OK)) return [process.execPath, script]
    const link = path.join(project, 'node_modules/.bin/muster')
    if (isFile(link, fs.constants.X_OK)) return [link]
  }
  const program = searchPath
    .split(path.delimiter)
    .filter(entry => entry !== '')
    .map(entry => path.resolve(entry, 'muster'))
    .find(file => isFile(file, fs.constants.X_OK))
  if (program === undefined)
    throw new Error(
      'cannot find muster in node_modules or on the PATH; add the bin directory of your clone to the PATH, or install muster in your project with "npm install git+file:///PATH/TO/CLONE"',
    )
  return [program]
}

function selfAndParents(directory: string): readonly string[] {
  const parent = path.dirname(directory)
  return parent === directory ? [directory] : [directory, ...selfAndParents(parent)]
}

function isFile(file: string, access: number): boolean {
  try {
    fs.accessSync(file, access)
    return fs.statSync(file).isFile()
  } catch {
    return false
  }
}
