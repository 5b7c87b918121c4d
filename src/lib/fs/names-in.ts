import fs from 'node:fs'

/** Returns the names in a directory, or none if the path is no directory or cannot be listed. */
export function namesIn(directory: string): readonly string[] {
  try {
    return fs.readdirSync(directory)
  } catch {
    return []
  }
}
