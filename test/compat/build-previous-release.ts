// Builds the release that the extended suite runs, so that no test has to wait for it:
//   node tools/build.mjs --tests && node build/test/compat/build-previous-release.js
import { buildRelease } from './build-release.js'
import { previousRelease } from './releases.js'

await buildRelease(previousRelease)
