import fs from 'node:fs'
import path from 'node:path'
import { memoize } from '../lib/data/memoize.js'
import { errorCode, unlessThrows } from '../lib/errors.js'
import { isConfigFile } from './read/listing.js'

/** Examines paths on demand. Each path is examined once, so the results never change. */
export interface PathLookup {
  readonly kindOf: (path: string) => 'file' | 'folder' | 'nothing' | 'denied'
  /** Undefined if the path does not exist. */
  readonly realPath: (path: string) => string | undefined
  /** Undefined if the path is not a readable directory. */
  readonly configFilesIn: (path: string) => readonly string[] | undefined
}

export const pathLookup = (): PathLookup => ({
  kindOf: memoize(kindOf),
  realPath: memoize(file => unlessThrows(() => fs.realpathSync(file))),
  configFilesIn: memoize(configFilesIn),
})

function kindOf(file: string): ReturnType<PathLookup['kindOf']> {
  try {
    return fs.statSync(file).isDirectory() ? 'folder' : 'file'
  } catch (error) {
    return errorCode(error) === 'EACCES' ? 'denied' : 'nothing'
  }
}

const configFilesIn = (directory: string): readonly string[] | undefined =>
  unlessThrows(() => fs.readdirSync(directory))?.flatMap(name => (isConfigFile(name) ? path.join(directory, name) : []))
