import fs from 'node:fs'
import path from 'node:path'
import { randomBytes } from 'node:crypto'
import t from 'tap'
import { spaceForSnapshot } from '../../../src/backup/schedule/disk-space.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** It is nearly full below 10 MB. */
const disk = (freeMb: number) => ({ bsize: 1e6, blocks: 100, bavail: freeMb, files: 0, ffree: 0 })

const storesIn = (dataDir: string) => [path.join(dataDir, 'store'), path.join(dataDir, 'etcd')]

t.test('a snapshot must not make the disk nearly full', async t => {
  const dataDir = temporaryDirectory(t)
  t.strictSame(await spaceForSnapshot(disk(15), storesIn(dataDir)), { free: 15e6, reserved: 10e6 })
})

for (const name of ['store/data.mdb', 'etcd/member/snap/db'])
  t.test(`a snapshot leaves room for a second copy of ${name}`, async t => {
    const dataDir = temporaryDirectory(t)
    const file = path.join(dataDir, name)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, randomBytes(1.5e6), { flush: true })
    const { reserved } = await spaceForSnapshot(disk(15), storesIn(dataDir))
    t.equal(Math.floor(reserved / 1e6), 11)
  })
