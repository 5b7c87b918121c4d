// The contents of the archives for Windows and macOS, built with stand-ins for Node.js.
// @requires npm tar gzip coreutils zip
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { commands } from '../../../src/cli/commands.js'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { fakeNodeBuild, importTool, selectNodes, type FakeBuild, type NodeBuild } from './node-builds.js'

const { layOutTree } = (await importTool('tools/package/tree.mjs')) as {
  layOutTree: (folder: string, node: NodeBuild) => void
}
const { writeZip } = (await importTool('tools/package/archives.mjs')) as {
  writeZip: (folder: string, options: { epoch: number; target: string }) => string
}

function treeOf(t: Test, build: FakeBuild): string {
  const tree = path.join(temporaryDirectory(t), 'my muster')
  for (const node of selectNodes([fakeNodeBuild(t, build)])) layOutTree(tree, node)
  return tree
}

const list = (tree: string, folder: string): readonly string[] => fs.readdirSync(path.join(tree, folder)).sort()

/** Evaluates a Python expression in which `file` is a path. */
async function python(expression: string, file: string): Promise<unknown> {
  const imports = 'import json, plistlib, sys, zipfile, xml.etree.ElementTree as xml'
  const { code, out, err } = await run('python3', [
    '-c',
    `${imports}; file = sys.argv[1]; print(json.dumps(${expression}))`,
    file,
  ])
  if (code !== 0) throw new Error(err)
  return JSON.parse(out)
}

/** Asserts that the arguments of a service definition are a command with its flags. */
async function assertAccepted(t: Test, [name, ...args]: readonly string[]): Promise<void> {
  const loaded = await commands.find(entry => entry.name === name)?.load()
  t.strictSame(parseFlags(loaded?.command.flags ?? [], args).positional, [])
}

for (const architecture of ['x64', 'arm64'] as const)
  for (const [system, npmName] of [
    ['darwin', 'darwin'],
    ['windows', 'win32'],
  ] as const)
    t.test(`the ${system}-${architecture} package has its own native module, and no files for Linux`, async t => {
      const tree = treeOf(t, { system, architecture })
      const native = `lmdb-${npmName}-${architecture}`
      t.strictSame(list(tree, 'lib/muster/node_modules/@lmdb'), [native])
      t.ok(list(tree, `lib/muster/node_modules/@lmdb/${native}`).includes('node.napi.node'))
      t.strictSame(list(tree, 'lib'), ['muster'])
      t.strictSame(list(tree, 'bin'), [system === 'windows' ? 'muster.cmd' : 'muster'])
      t.strictSame(list(tree, 'share/muster/etc'), ['0-consul-version.json5'])
    })

t.test('the launchd job runs the packaged agent without root, and restarts it unless it exits with 0', async t => {
  const tree = treeOf(t, { system: 'darwin' })
  const file = path.join(tree, 'share/muster/muster.plist')
  const job = (await python('plistlib.load(open(file, "rb"))', file)) as { ProgramArguments: string[] }
  t.hasStrict(job, {
    Label: 'muster',
    UserName: '_muster',
    Umask: 0o027,
    EnvironmentVariables: { SHELL: '/bin/sh', MUSTER_SUPERVISED: '1' },
    KeepAlive: { SuccessfulExit: false },
    ExitTimeOut: 30,
  })
  const [launcher = '', ...args] = job.ProgramArguments
  await assertAccepted(t, args)
  fs.rmSync(path.join(tree, 'lib/muster/node'))
  fs.symlinkSync(process.execPath, path.join(tree, 'lib/muster/node'))
  t.match(await run(launcher.replace('/opt/muster', tree), ['version']), { code: 0, out: /^muster v/ })
})

t.test('the Windows service runs the packaged agent as LocalService', async t => {
  const tree = treeOf(t, { system: 'windows' })
  const file = path.join(tree, 'share/muster/muster-service.xml')
  const service = (await python('{e.tag: e.text for e in xml.parse(file).iter()}', file)) as Record<string, string>
  t.hasStrict(service, { id: 'muster', domain: 'NT AUTHORITY', user: 'LocalService' })
  t.strictSame(await python('xml.parse(file).find("env").attrib', file), { name: 'MUSTER_SUPERVISED', value: '1' })
  const words = (service.arguments ?? '').replaceAll('"', '').trim().split(/\s+/)
  const [script = '', ...args] = words.slice(words.findIndex(word => !word.startsWith('--')))
  for (const named of [service.executable ?? '', script])
    t.ok(fs.existsSync(named.replace('%ProgramFiles%\\muster', tree).replaceAll('\\', '/')), named)
  await assertAccepted(t, args)
})

t.test('the zip is reproducible in any time zone, and has a launcher with CRLF', async t => {
  const zone = process.env.TZ
  t.teardown(() => {
    if (zone === undefined) delete process.env.TZ
    else process.env.TZ = zone
  })
  const [one = '', other = ''] = ['UTC', 'JST-9'].map(TZ => {
    process.env.TZ = TZ
    return writeZip(treeOf(t, { system: 'windows' }), { epoch: 1_700_000_000, target: temporaryDirectory(t) })
  })
  t.ok(fs.readFileSync(one).equals(fs.readFileSync(other)))
  t.match(await python('zipfile.ZipFile(file).read("my muster/bin/muster.cmd").decode()', one), /^(?:.*\r\n)+$/)
})
