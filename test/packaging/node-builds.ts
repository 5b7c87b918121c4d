import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Test } from 'tap'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** A Node.js that can be packaged. */
export interface NodeBuild {
  readonly platform: string
  readonly version: string
  readonly executable: string
  readonly license: string
}

/** Imports a module of tools/, which is not bundled with the tests. */
export const importTool = async (file: string): Promise<unknown> => import(pathToFileURL(path.resolve(file)).href)

export const { endOfLifeWarning, selectNodes } = (await importTool('tools/package/node.mjs')) as {
  endOfLifeWarning: (node: Pick<NodeBuild, 'version' | 'executable'>, now: Date) => string | undefined
  selectNodes: (locations: readonly string[], platforms?: readonly string[]) => readonly NodeBuild[]
}

const machines = { x64: 0x3e, arm64: 0xb7 } as const
export const otherArchitecture = process.arch === 'arm64' ? 'x64' : 'arm64'

/** The smallest ELF file that names libraries: header, one loaded and one dynamic segment, then the strings. */
function elf(machine: number, libraries: readonly string[], text: string): Buffer {
  const [dynamic, size] = [176, (libraries.length + 1) * 16]
  const head = Buffer.alloc(dynamic + size)
  head.write('\x7fELF\x02\x01', 'latin1')
  const fields = [
    [0x12, machine],
    [0x20, 64],
    [0x36, 56],
    [0x38, 2],
    [64, 1],
    [120, 2],
    [128, dynamic],
    [152, size],
    [dynamic, 5],
    [dynamic + 8, head.length],
    ...libraries.flatMap((_, i) => [
      [dynamic + 16 * (i + 1), 1],
      [dynamic + 16 * (i + 1) + 8, i * 32],
    ]),
  ]
  for (const [at = 0, value = 0] of fields) head.writeUInt16LE(value, at)
  return Buffer.concat([head, Buffer.from(libraries.map(name => name.padEnd(32, '\0')).join('') + text)])
}

export interface FakeBuild {
  readonly libraries?: readonly string[]
  readonly text?: string
  readonly license?: boolean
}

/** Creates a directory that resembles a build of Node.js for the other architecture. */
export function fakeNodeBuild(
  t: Test,
  { libraries = ['libc.so.6'], text = 'node.js/v22.1.0', license = true }: FakeBuild = {},
): string {
  const folder = temporaryDirectory(t)
  fs.mkdirSync(path.join(folder, 'bin'))
  fs.writeFileSync(path.join(folder, 'bin/node'), elf(machines[otherArchitecture], libraries, text))
  if (license) fs.writeFileSync(path.join(folder, 'LICENSE'), 'MIT')
  return folder
}
