// @requires etcd ip root
import t from 'tap'
import { builtProgram } from '../../support/built-program.js'
import { run } from '../../support/run.js'
import { buildRelease } from '../build-release.js'
import { nameOf, releases } from '../releases.js'

for (const release of releases)
  t.test(`a cluster that is stopped on ${nameOf(release)} retains all data through an upgrade`, async t => {
    // The build downloads packages, so only the cluster runs in a network of its own.
    await buildRelease(release)
    const upgrade = [process.execPath, builtProgram('test/compat/cluster/upgrade-program'), nameOf(release)]
    const { code, out, err } = await run('unshare', ['--net', ...upgrade], { env: { TAP_GREP: '' }, timeout: 900_000 })
    t.equal(code, 0, 'exit code', { out, err })
  })
