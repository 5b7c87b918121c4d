// @requires actionlint shellcheck zip tar coreutils dpkg-deb
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { must } from './debian-root.js'
import { createRunner, runJob, tag } from './github-runner.js'
import { fakeNodeBuild } from './node-builds.js'
import { addImages, architectures, bundled, text } from './runner-images.js'

/** Serves fake builds of Node.js as its project's site does. */
async function startNodeSite(t: Test): Promise<{ readonly url: string; readonly folder: string }> {
  const site = temporaryDirectory(t)
  const folder = path.join(site, `v${bundled}`)
  for (const architecture of architectures)
    for (const system of ['darwin', 'windows'] as const) {
      const name = `node-v${bundled}-${system.replace('windows', 'win')}-${architecture}`
      fs.cpSync(fakeNodeBuild(t, { system, architecture, text }), path.join(folder, name), { recursive: true })
    }
  const pack = `cd "$1"
    for name in *darwin*; do tar -czf $name.tar.gz $name; done
    for name in *-win-*; do zip -qr $name.zip $name; done
    sha256sum *.tar.gz *.zip > SHASUMS256.txt`
  await must('sh', ['-ec', pack, '-', folder])
  const server = http.createServer(({ url = '' }, response) => {
    fs.readFile(path.join(site, url), (error, content) => response.writeHead(error ? 404 : 200).end(content))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, folder }
}

t.test('actionlint accepts the workflows, and ShellCheck their scripts', async t => {
  const filesIn = (folder: string): string[] => fs.readdirSync(folder).map(name => path.join(folder, name))
  t.matchOnlyStrict(await run('actionlint', filesIn('.github/workflows')), { code: 0, out: /^$/, err: /^$/ })
  t.matchOnlyStrict(await run('shellcheck', filesIn('.github/scripts')), { code: 0, out: /^$/, err: /^$/ })
})

t.test('the release workflow builds and publishes the packages on a clean machine', async t => {
  const site = await startNodeSite(t)
  const runner = await createRunner(t, { NODEJS_ORG_MIRROR: site.url })
  addImages(t, runner)
  t.match(await runJob(runner, 'release.yml', 'packages'), /^the tests have .*debootstrap/m)
  const published = (script: string): Promise<string> => runner.get(`cd ~/published/${tag}; ${script}`)
  t.equal((await published('sha256sum --check SHA256SUMS')).match(/: OK$/gm)?.length, 12)
  t.equal(await published(`cat ../${tag}.notes`), 'The notes')
  t.match(await published(`cat ../${tag}.flags`), '--prerelease=false')
  t.equal(await runner.get('git -C ~/origin rev-parse v9'), await runner.get('git rev-parse HEAD'))

  await t.test('the Debian package and the image get libatomic if their Node.js needs it', async t => {
    for (const [deb, image, expected] of [
      ['amd64', 'x64', true],
      ['arm64', 'arm64', false],
    ] as const) {
      t.equal((await published(`dpkg-deb --field *_${deb}.deb Depends`)).endsWith(', libatomic1'), expected)
      const files = await published(`tar -xzOf *-${image}-image.tar.gz layer.tar | tar -t`)
      t.equal(files.includes('/libatomic.so.1\n'), expected)
    }
  })

  await t.test('a prerelease does not move the major version tag', async t => {
    await runner.get('git -C ~/origin tag v10.0.0-rc.1')
    await runner.get('GH_TOKEN=set GITHUB_REF_NAME=v10.0.0-rc.1 .github/scripts/release-publish.sh')
    t.match(await published('cat ../v10.0.0-rc.1.flags'), '--prerelease=true')
    t.equal(await runner.get('git -C ~/origin tag --list v10'), '')
  })

  await t.test('a download of Node.js with a wrong checksum is rejected', async t => {
    fs.appendFileSync(path.join(site.folder, `node-v${bundled}-win-x64.zip`), 'more')
    t.match(await runner.sh('RUNNER_TEMP=/tmp .github/scripts/fetch-node.sh win-x64'), { code: 1, out: 'FAILED' })
  })
})
