import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { readText } from '../../support/read-text.js'
import type { Runner } from './github-runner.js'
import { fakeNodeBuild } from './node-builds.js'

export const bundled = /^version=(.*)/m.exec(readText('.github/scripts/fetch-node.sh'))?.[1] ?? ''
export const text = `node.js/v${bundled}`
export const architectures = ['x64', 'arm64'] as const

/** Adds the images that the workflows copy programs from. The Node.js for x64 links libatomic, as version 26 does. */
export function addImages(t: Test, { root }: Runner): void {
  const images = path.join(root, 'opt/images')
  for (const architecture of architectures) {
    const libraries = architecture === 'x64' ? ['libc.so.6', 'libatomic.so.1'] : ['libc.so.6']
    const target = `${images}/node:${bundled}-bookworm-slim/linux/${architecture.replace('x64', 'amd64')}/usr/local`
    fs.cpSync(fakeNodeBuild(t, { architecture, libraries, text }), target, { recursive: true })
    fs.chmodSync(target, 0o755)
  }
  fs.cpSync('/bin/true', `${images}/gcr.io/etcd-development/etcd:v3.5.21/usr/local/bin/etcd`)
}
