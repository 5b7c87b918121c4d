import path from 'node:path'
import t from 'tap'
import {
  endOfLifeWarning,
  extraDebianPackages,
  fakeNodeBuild,
  otherArchitecture as other,
  selectNodes,
  type FakeBuild,
} from './node-builds.js'

const build = (options?: FakeBuild): string => fakeNodeBuild(t, options)

void t.test(
  "packaging accepts a Node.js build by its directory or executable, and detects the build's platform",
  async t => {
    for (const system of ['linux', 'darwin', 'windows'] as const)
      for (const architecture of ['x64', 'arm64'] as const) {
        const folder = build({ system, architecture })
        const executable = path.join(folder, system === 'windows' ? 'node.exe' : 'bin/node')
        const expected = {
          platform: `${system}-${architecture}`,
          version: '22.1.0',
          executable,
          license: path.join(folder, 'LICENSE'),
        }
        t.strictSame(selectNodes([folder]), [expected])
        t.strictSame(selectNodes([executable]), [expected])
      }
  },
)

void t.test(
  'packaging rejects a Node.js build that is too old, needs extra libraries, lacks a license or is missing',
  async t => {
    const cases: readonly (readonly [readonly string[], RegExp])[] = [
      [
        [build({ libraries: ['libnode.so.115', 'libc.so.6', 'libuv.so.1'] })],
        /it needs libnode\.so\.115, libuv\.so\.1:/,
      ],
      [
        [
          build({
            system: 'darwin',
            libraries: ['@rpath/libuv.1.dylib', '/usr/lib/libc++.1.dylib', '/usr/local/lib/z'],
          }),
        ],
        /is not self-contained, it needs @rpath\/libuv\.1\.dylib, \/usr\/local\/lib\/z:/,
      ],
      [
        [build({ system: 'windows', libraries: ['libnode.dll', 'kernel32.dll', 'VCRUNTIME140.dll'] })],
        /is not self-contained, it needs libnode\.dll, VCRUNTIME140\.dll:/,
      ],
      [[build({ system: 'windows', license: false })], /the license of .*node\.exe is not at/],
      [[build({ text: 'node.js/v20.9.0' })], /is Node\.js 20\.9\.0, and muster needs 20\.19\.0/],
      [[build({ text: '' })], /is not Node\.js/],
      [[build({ license: false })], /the license of .* is not at/],
      [['package.json'], /is not a Linux, macOS or Windows executable/],
      [['docs'], /docs.bin.node does not exist/],
      [[build(), build()], /names 2 builds/],
      [[], new RegExp(`no Node.js for linux-${other}: .* --node PATH`)],
    ]
    for (const [locations, message] of cases) t.throws(() => selectNodes(locations, [`linux-${other}`]), message)
  },
)

void t.test('packaging accepts a Node.js that links libatomic, and adds its Debian package', async t => {
  const packagesFor = (...libraries: string[]) =>
    selectNodes([build({ libraries, text: 'node.js/v26.1.0' })]).flatMap(node => extraDebianPackages(node.executable))
  t.strictSame(packagesFor('libatomic.so.1', 'libc.so.6'), ['libatomic1'])
  t.strictSame(packagesFor('libc.so.6'), [])
})

void t.test('packaging warns about a Node.js version from the day after its end of life', async t => {
  for (const [version, lastDay] of [
    ['20.20.2', '2026-04-30'],
    ['21.7.3', '2024-06-01'],
    ['22.1.0', '2027-04-30'],
    ['24.16.0', '2028-04-30'],
    ['25.0.0', '2026-06-01'],
    ['26.1.0', '2029-04-30'],
    ['27.0.0', '2030-04-30'],
    ['28.0.0', '2031-04-30'],
  ] as const) {
    const node = { version, executable: '/opt/node' }
    const evening = Date.parse(`${lastDay}T23:59:59Z`)
    t.equal(endOfLifeWarning(node, new Date(evening)), undefined, version)
    t.match(endOfLifeWarning(node, new Date(evening + 1000)), `Node.js ${version}, whose support ended on ${lastDay}`)
  }
})
