// Sorts the test files and the recorded Consul cases into three suites, each of which has its own command.
import fs from 'node:fs'
import path from 'node:path'
import { requirementsOf } from './requirements.mjs'

const casesFolder = 'test/conformance/cases'

/** The system tests of the quick suite. They follow the main job from end to end, and need only Node.js. */
export const quickSystemTests = [
  'test/app/lifecycle/banner.test.ts',
  'test/cli/check-config.test.ts',
  'test/cli/check.test.ts',
  'test/cli/commands.test.ts',
  'test/cli/json-format.test.ts',
  'test/compat/surface.test.ts',
  'test/system/e2e/declared-keys.test.ts',
  'test/system/e2e/overrides.test.ts',
  'test/system/platform/smoke.test.ts',
  ...[
    'acl-dns',
    'agent-check-ttl',
    'agent-services',
    'blocking-catalog',
    'catalog-services',
    'config-broken',
    'config-merge',
    'config-reload',
    'dns-health',
    'dns-services',
    'health-service',
    'kv-basic',
  ].map(name => `${casesFolder}/${name}.json`),
]

/** The unit tests that use more than about five seconds of CPU time, which the quick suite leaves out. */
export const heavyUnitTests = [
  'test/migration/export.test.ts',
  'test/catalog/two-servers.test.ts',
  'test/cli/other-program.test.ts',
  'test/cli/plan-every-key.test.ts',
  'test/cluster/bootstrap/formation-scenarios.test.ts',
  'test/cluster/membership/members.test.ts',
  'test/cluster/membership/probes/probes.test.ts',
  'test/cluster/wan/wan.test.ts',
  'test/config/many-errors.test.ts',
  'test/config/secrets.test.ts',
  'test/http/access/commands.test.ts',
  'test/http/access/decisions.test.ts',
  'test/http/access/every-route.test.ts',
  'test/http/access/leak.test.ts',
  'test/http/kv/kv.test.ts',
  'test/http/reads/hostile-filter.test.ts',
  'test/http/view-reads.test.ts',
]

export const isRecordedCase = file => file.startsWith(`${casesFolder}/`)

export const isLong = file => file.endsWith('.long.test.ts')

export const isUnitTest = file => !isRecordedCase(file) && requirementsOf(file).unit

/** Returns `quick`, `extended` or `long`. */
export function suiteOf(file) {
  if (isLong(file)) return 'long'
  const isQuick = quickSystemTests.includes(file) || (isUnitTest(file) && !heavyUnitTests.includes(file))
  return isQuick ? 'quick' : 'extended'
}

/** Returns the test files and recorded cases in a folder, or the file itself. Names have `/` on every platform. */
export function findTests(fileOrFolder) {
  const below = fs.statSync(fileOrFolder).isDirectory() ? fs.readdirSync(fileOrFolder, { recursive: true }) : ['']
  return below
    .map(name => path.relative('.', path.join(fileOrFolder, String(name))).replaceAll(path.sep, '/'))
    .filter(name => name.endsWith('.test.ts') || isRecordedCase(name))
    .sort()
}
