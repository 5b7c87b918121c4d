import { releases } from './releases.js'
import { testRollingUpgrade } from './rolling-upgrade.js'

for (const release of releases.slice(0, -1)) testRollingUpgrade(release)
