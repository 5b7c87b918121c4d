// @requires npm tar gzip coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { errorMessage } from '../../../src/lib/errors.js'
import { withoutNodeOptions } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { importTool, selectNodes, type NodeBuild } from './node-builds.js'

interface Made {
  readonly version: string
  readonly platform: string
  readonly epoch: number
  readonly target: string
}

const { layOutTree } = (await importTool('tools/package/tree.mjs')) as {
  layOutTree: (folder: string, node: NodeBuild) => void
}
const { writeDebianPackage } = (await importTool('tools/package/archives.mjs')) as {
  writeDebianPackage: (tree: string, options: Made) => string
}
const { linkedFiles } = (await importTool('tools/package/documentation.mjs')) as {
  linkedFiles: (file: string) => string[]
}

const platform = `linux-${process.arch}`

/** This machine's Node.js, or why it cannot be packaged: that of a distribution needs its shared libraries. */
function ownNode(): NodeBuild | string {
  // An installation may lack the license file, whose text does not matter here.
  const own = temporaryDirectory(t, { LICENSE: 'the license of Node.js' })
  fs.cpSync(process.execPath, path.join(own, 'bin/node'))
  try {
    return selectNodes(process.env.MUSTER_NODE?.split(path.delimiter) ?? [own], [platform])[0] ?? ''
  } catch (error) {
    return `${errorMessage(error)} (for tests: MUSTER_NODE)`
  }
}

const build = ownNode()
const skip = typeof build === 'string' && build

t.test('the packaged muster launcher uses the bundled Node.js, also through a symlink', { skip }, async t => {
  if (typeof build === 'string') return
  const folder = temporaryDirectory(t)
  const tree = path.join(folder, 'tree')
  layOutTree(tree, build)
  const link = path.join(folder, 'muster')
  fs.symlinkSync(path.join(tree, 'bin/muster'), link)
  const node = { PATH: '/usr/bin:/bin' }
  t.match(await run(...withoutNodeOptions(link, ['version']), { env: node }), {
    code: 0,
    out: `runs on Node.js v${build.version}`,
  })
  // Loads the native module.
  const store = `require('${tree}/lib/muster/node_modules/lmdb').open({ path: '${folder}/store' }).close()`
  t.matchStrict(await run(...withoutNodeOptions(`${tree}/lib/muster/node`, ['-e', store])), { code: 0, err: '' })

  const docs = path.join(tree, 'share/doc/muster')
  const pages = fs.readdirSync(docs, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
  const linked = pages.flatMap(name => linkedFiles(path.join(docs, name)))
  t.ok(linked.includes(path.join(docs, 'CONTRIBUTING.md')))
  t.strictSame(
    linked.filter(file => !fs.existsSync(file)),
    [],
    'the installed documentation has no dead link',
  )

  await t.test("the Debian package is reproducible, regardless of the builder's file permissions", async t => {
    // The contents do not matter here, and compressing them takes long.
    fs.truncateSync(path.join(tree, 'lib/muster/node'))
    const packages = ['one', 'other'].map(name => {
      const copy = path.join(folder, name, 'tree')
      const target = path.join(folder, name)
      fs.cpSync(tree, copy, { recursive: true })
      // Simulates a umask of 077.
      if (name === 'other') fs.chmodSync(path.join(copy, 'bin/muster'), 0o700)
      return writeDebianPackage(copy, { version: '1.2.0-rc.1', platform, epoch: 1_700_000_000, target })
    })
    const [one = '', other = ''] = packages
    t.ok(fs.readFileSync(one).equals(fs.readFileSync(other)))
    t.match(path.basename(one), /^muster_1\.2\.0~rc\.1_\w+\.deb$/)
    t.match(await run('dpkg-deb', ['--info', one]), { code: 0, out: /^ Suggests: etcd-server/m })
    t.notMatch((await run('dpkg-deb', ['--info', one])).out, /conffiles|Recommends/, 'no prompt, and no unused etcd')
    const { out: files } = await run('dpkg-deb', ['--contents', one])
    for (const file of [
      './usr/share/muster/monitoring/alerts.yml',
      './usr/share/muster/schemas/agent.schema.json',
      './usr/share/muster/schemas/muster.schema.json',
      './usr/lib/systemd/system/muster.service',
      './usr/bin/muster',
    ])
      t.ok(files.includes(file), file)
  })
})

t.test('systemd-analyze accepts the packaged units', async t => {
  const folder = temporaryDirectory(t)
  for (const name of ['muster.service', 'muster-template@.service']) {
    // The program is not installed here.
    const unit = fs.readFileSync(`packaging/systemd/${name}`, 'utf8').replaceAll('/usr/bin/muster', '/bin/true')
    const file = path.join(folder, name)
    fs.writeFileSync(file, unit)
    t.matchStrict(await run('systemd-analyze', ['verify', file]), { code: 0, err: '' }, name)
  }
})
