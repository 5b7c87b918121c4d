import { execFile } from 'node:child_process'
import fs from 'node:fs/promises'
import path from 'node:path'
import { isPlainObject } from '../arguments.js'
import type { ProcessContext } from './agent-process.js'
import type { Command } from './find-muster.js'

/** Maps file names to contents. Text and bytes are written as they are, and any other object as JSON. */
export type ConfigFiles = Readonly<Record<string, string | Uint8Array | object>>

/** In the agent's temporary directory. */
export const configDirectory = 'conf'

/** @throws TypeError if a name or a content is invalid */
export async function writeFiles(directory: string, files: ConfigFiles): Promise<void> {
  if (!isPlainObject(files)) throw new TypeError('"files" must be an object that maps file names to contents')
  const root = path.join(directory, configDirectory)
  await fs.mkdir(root)
  for (const [name, content] of Object.entries<unknown>(files)) {
    const file = path.resolve(root, name)
    if (!file.startsWith(root + path.sep))
      throw new TypeError(`"${name}" is outside the config directory; use a name such as "web.json"`)
    await fs.mkdir(path.dirname(file), { recursive: true })
    await fs.writeFile(file, textOf(name, content))
  }
}

function textOf(name: string, content: unknown): string | Uint8Array {
  if (typeof content === 'string' || ArrayBuffer.isView(content)) return content as string | Uint8Array
  if (!isPlainObject(content) && !Array.isArray(content))
    throw new TypeError(`the content of "${name}" must be a string, bytes or a plain object`)
  return JSON.stringify(content, null, 2)
}

/**
 * Resolves with the warnings of `muster validate`, or an empty string.
 * @throws Error with the text of `muster validate` if a file is invalid
 */
export function validateFiles(muster: Command, paths: readonly string[], context: ProcessContext): Promise<string> {
  const [program, ...args] = muster
  return new Promise((resolve, reject) => {
    execFile(program, [...args, 'validate', '--', ...paths], context, (error, _stdout, stderr) => {
      if (error === null) resolve(stderr.trim())
      else reject(new Error(stderr.trim() || `cannot run muster validate: ${error.message}`))
    })
  })
}
