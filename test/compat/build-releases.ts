// Builds the releases that the extended suite runs, so that no test has to wait for one:
//   node tools/build.mjs --tests && node build/test/compat/build-releases.js
import { buildRelease } from './build-release.js'
import { isAtLeast, releases } from './releases.js'

await Promise.all(releases.filter(release => isAtLeast(release, '0.2.0')).map(buildRelease))
