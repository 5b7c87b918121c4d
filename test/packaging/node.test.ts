import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { selectNodes } from './node-builds.js'

const machines = { x64: 0x3e, arm64: 0xb7 } as const
const other = process.arch === 'arm64' ? 'x64' : 'arm64'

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

function build({ libraries = ['libc.so.6'], text = 'node.js/v22.1.0', license = true } = {}): string {
  const folder = temporaryDirectory(t)
  fs.mkdirSync(path.join(folder, 'bin'))
  fs.writeFileSync(path.join(folder, 'bin/node'), elf(machines[other], libraries, text))
  if (license) fs.writeFileSync(path.join(folder, 'LICENSE'), 'MIT')
  return folder
}

void t.test('a build is named by its directory or its executable, and decides the platform', async t => {
  const folder = build()
  const executable = path.join(folder, 'bin/node')
  const expected = { platform: `linux-${other}`, version: '22.1.0', executable, license: path.join(folder, 'LICENSE') }
  t.strictSame(selectNodes([folder]), [expected])
  t.strictSame(selectNodes([executable]), [expected])
})

void t.test('a build that cannot be shipped is rejected', async t => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [[build({ libraries: ['libnode.so.115', 'libc.so.6', 'libuv.so.1'] })], /it needs libnode\.so\.115, libuv\.so\.1:/],
    [[build({ text: 'node.js/v20.9.0' })], /is Node\.js 20\.9\.0, and muster needs 20\.19\.0/],
    [[build({ text: '' })], /is not Node\.js/],
    [[build({ license: false })], /the license of .* is not at/],
    [['package.json'], /is not a Linux executable/],
    [['docs'], /docs\/bin\/node does not exist/],
    [[build(), build()], /names 2 builds/],
    [[], new RegExp(`no Node.js for linux-${other}: .* --node PATH`)],
  ]
  for (const [locations, message] of cases) t.throws(() => selectNodes(locations, [`linux-${other}`]), message)
})
