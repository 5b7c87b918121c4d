import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Test } from 'tap'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** A Node.js that can be packaged. */
export interface NodeBuild {
  readonly platform: string
  readonly version: string
  readonly executable: string
  readonly license: string
}

/** Imports a module of tools/, which is not bundled with the tests. */
export const importTool = async (file: string): Promise<unknown> => import(pathToFileURL(path.resolve(file)).href)

export const { endOfLifeWarning, extraDebianPackages, selectNodes } = (await importTool('tools/package/node.mjs')) as {
  endOfLifeWarning: (node: Pick<NodeBuild, 'version' | 'executable'>, now: Date) => string | undefined
  extraDebianPackages: (executable: string) => readonly string[]
  selectNodes: (locations: readonly string[], platforms?: readonly string[]) => readonly NodeBuild[]
}

export const otherArchitecture = process.arch === 'arm64' ? 'x64' : 'arm64'

/** The smallest ELF file that names libraries: header, one loaded and one dynamic segment, then the strings. */
function elf(machine: number, libraries: readonly string[], text: string): Buffer {
  const dynamic = 176
  const size = (libraries.length + 1) * 16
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

/** The smallest PE file that imports libraries: headers, one section at address 0x1000, the imports, their names. */
function pe(machine: number, libraries: readonly string[], text: string): Buffer {
  const header = 64
  const section = 328
  const imports = 368
  const head = Buffer.alloc(imports + (libraries.length + 1) * 20)
  head.write('MZ')
  head.write('PE', header)
  const fields = [
    [0x3c, header],
    [header + 4, machine],
    [header + 6, 1],
    [header + 20, section - header - 24],
    [header + 144, 0x1000],
    [section + 12, 0x1000],
    [section + 20, imports],
    ...libraries.map((_, i) => [imports + i * 20 + 12, 0x1000 + head.length - imports + i * 32]),
  ]
  for (const [at = 0, value = 0] of fields) head.writeUInt16LE(value, at)
  return Buffer.concat([head, Buffer.from(libraries.map(name => name.padEnd(32, '\0')).join('') + text)])
}

/** The smallest Mach-O file that loads libraries: the header, a command of another kind, and one per library. */
function machO(machine: number, libraries: readonly string[], text: string): Buffer {
  const words = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer)
  return Buffer.concat([
    words(0xfeedfacf, machine, 0, 2, libraries.length + 1, 24 + libraries.length * 152, 0, 0),
    words(0x1b, 24, 0, 0, 0, 0),
    ...libraries.flatMap(name => [words(0xc, 152, 24, 0, 0, 0), Buffer.from(name.padEnd(128, '\0'))]),
    Buffer.from(text),
  ])
}

const systems = {
  linux: { file: 'bin/node', write: elf, x64: 0x3e, arm64: 0xb7, needs: ['libc.so.6'] },
  windows: { file: 'node.exe', write: pe, x64: 0x8664, arm64: 0xaa64, needs: ['KERNEL32.dll', 'WS2_32.dll'] },
  darwin: {
    file: 'bin/node',
    write: machO,
    x64: 0x1000007,
    arm64: 0x100000c,
    needs: ['/System/Library/Frameworks/Security.framework/Versions/A/Security', '/usr/lib/libSystem.B.dylib'],
  },
}

export interface FakeBuild {
  readonly system?: keyof typeof systems
  readonly architecture?: 'x64' | 'arm64'
  readonly libraries?: readonly string[]
  readonly text?: string
  readonly license?: boolean
}

/** Creates a directory that resembles a build of Node.js, by default for Linux on the other architecture. */
export function fakeNodeBuild(
  t: Test,
  {
    system = 'linux',
    architecture = otherArchitecture,
    libraries,
    text = 'node.js/v22.1.0',
    license = true,
  }: FakeBuild = {},
): string {
  const folder = temporaryDirectory(t)
  const { file, write, needs, [architecture]: machine } = systems[system]
  fs.mkdirSync(path.dirname(path.join(folder, file)), { recursive: true })
  fs.writeFileSync(path.join(folder, file), write(machine, libraries ?? needs, text), { mode: 0o755 })
  if (license) fs.writeFileSync(path.join(folder, 'LICENSE'), 'MIT')
  return folder
}
