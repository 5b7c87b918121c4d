// @requires own-network
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { fixtureOf, nameOf, previousRelease, releases } from '../releases.js'
import { checkCluster } from './check.js'

const withCluster = releases.filter(release => fs.existsSync(path.join(fixtureOf(release), 'cluster.tar.gz')))

t.test('each data format and the previous release have the fixture of a cluster', async t => {
  t.strictSame(new Set(withCluster.map(({ format }) => format)), new Set(releases.map(({ format }) => format)))
  t.equal(withCluster.at(-1), previousRelease)
})

for (const release of withCluster)
  t.test(`a cluster loads all data from the data directories written by release ${nameOf(release)}`, t =>
    checkCluster(t, release, fixtureOf(release)),
  )
