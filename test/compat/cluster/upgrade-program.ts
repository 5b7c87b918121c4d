// Runs a cluster of the named release, stops it, and tests this build on its data. It needs a network of its own.
import t from 'tap'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { buildRelease } from '../build-release.js'
import { releaseNamed } from '../releases.js'
import { checkCluster } from './check.js'
import { writeCluster } from './write.js'

const release = releaseNamed(process.argv[2])
const fixture = temporaryDirectory(t)
await writeCluster(release, await buildRelease(release), fixture)
await checkCluster(t, release, fixture)
