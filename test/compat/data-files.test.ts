import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { namesIn } from './archive.js'
import { fixtureOf, previousRelease } from './releases.js'

/** The paths that the fixture lacks, with the reason. A path that is newer than the previous release goes here too. */
const exceptions = new Map([
  ['local-credential', 'The agent deletes it when it stops, and never reads that of an earlier run.'],
  ['owner.json', 'The agent deletes it when it stops.'],
  ['etcd/former-N/', 'It is a copy for the operator, which no agent reads.'],
  ['start-empty', 'The operator creates it, and the next start deletes it.'],
  ['before-restore/', 'It has copies for the operator, which no agent reads.'],
  ['.gitignore', 'It is newer than the previous release.'],
  ['serf/encrypt.json', 'It is newer than the previous release.'],
])

/** The code in the first column of the page's tables. A folder ends in `/`. */
function documentedPaths(): readonly string[] {
  const firstCells = fs.readFileSync('docs/reference/data-directory.md', 'utf8').match(/^\|[^|]*/gm) ?? []
  return firstCells.flatMap(cell => [...cell.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name))
}

t.test('the fixture of the previous release has every file that the manual lists for a data directory', async t => {
  const stored = ['agents.tar.gz', 'cluster.tar.gz']
    .flatMap(archive => namesIn(path.join(fixtureOf(previousRelease), archive)))
    .map(name => name.replace(/^[^/]+\/data\//, ''))
  t.strictSame(
    new Set(documentedPaths().filter(name => !stored.includes(name))),
    new Set(exceptions.keys()),
    'add a feature for a new file to test/compat/cluster/features.ts, and list the file as an exception until its release',
  )
})
