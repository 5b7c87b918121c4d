import { accessSync, constants, mkdirSync, readdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { errorCode, unlessThrows } from '../errors.js'

/**
 * Creates a directory and its missing parents. Node's recursive mkdir loops forever where mkdir keeps failing with
 * ENOENT, as under /proc.
 * @throws the system error if it cannot be created or is not a directory
 */
export function ensureFolder(folder: string, mode = 0o777): void {
  try {
    mkdirSync(folder, mode)
  } catch (error) {
    if (errorCode(error) === 'EEXIST' && statSync(folder).isDirectory()) return
    const parent = dirname(folder)
    if (errorCode(error) !== 'ENOENT' || parent === folder) throw error
    ensureFolder(parent, mode)
    mkdirSync(folder, mode)
  }
}

/** @throws the system error if this process cannot create files in the directory */
export function assertWritable(folder: string): void {
  accessSync(folder, constants.R_OK | constants.W_OK | constants.X_OK)
}

/** Returns the names in a directory, or none if it cannot be read. */
export function tryListFolder(folder: string): readonly string[] {
  return unlessThrows(() => readdirSync(folder)) ?? []
}
