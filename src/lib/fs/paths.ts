import { realpathSync } from 'node:fs'
import path from 'node:path'
import { unlessThrows } from '../errors.js'

/**
 * Returns a path as the file system spells it: without links or Windows' short names, and in the stored letter case.
 * Returns it unchanged if it cannot be resolved.
 */
export function canonicalPath(file: string): string {
  return unlessThrows(() => realpathSync.native(file)) ?? file
}

/** Whether `file` is `directory` or lies below it. Does not resolve links. */
export function isInside(directory: string, file: string, syntax = path): boolean {
  const relative = syntax.relative(directory, file)
  // No relative path leads to another drive.
  return relative.split(syntax.sep)[0] !== '..' && !syntax.isAbsolute(relative)
}

/**
 * Returns '.' if the directory has been deleted. Node.js caches the result, so deleting the directory later does not
 * affect how paths resolve.
 */
export function workingDirectory(): string {
  return unlessThrows(() => process.cwd()) ?? '.'
}
