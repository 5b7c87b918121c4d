import { releases } from './releases.js'
import { testRollingUpgrade } from './rolling-upgrade.js'

// The last release; rolling.long.test.ts has the earlier ones.
for (const release of releases.slice(-1)) testRollingUpgrade(release)
