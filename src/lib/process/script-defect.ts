import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import path from 'node:path'
import { printable } from '../text/printable.js'

/** Linux reads no more of a script's first line. */
const maxLineBytes = 256

/** Returns what is wrong with the `#!` line of a program that has failed, or undefined if nothing is. */
export async function scriptDefect(program: string, env = process.env): Promise<string | undefined> {
  const directories = program.includes('/') ? [''] : (env.PATH?.split(path.delimiter) ?? [])
  const file = directories.map(directory => path.join(directory, program)).find(one => existsSync(one))
  const start = file === undefined ? '' : await readStart(file).catch(() => '')
  const [line, interpreter] = /^#![ \t]*(\S+)[^\n]*/.exec(start) ?? []
  if (line === undefined || interpreter === undefined) return undefined
  if (line.endsWith('\r')) return 'its first line ends in a carriage return; save the script with LF line endings'
  return existsSync(interpreter) ? undefined : `its interpreter "${printable(interpreter)}" does not exist`
}

async function readStart(file: string): Promise<string> {
  const handle = await open(file)
  try {
    const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(maxLineBytes) })
    return buffer.toString('utf8', 0, bytesRead)
  } finally {
    await handle.close()
  }
}
