import fs from 'node:fs'
import t from 'tap'
import { buildOf, buildTag, version } from '../src/version.js'

t.test('the program and its package say the same version', async t => {
  t.equal(version, (JSON.parse(fs.readFileSync('package.json', 'utf8')) as { version: string }).version)
})

t.test('members say a build that clients of Consul can judge by', async t => {
  t.equal(buildTag('0.1.0'), '1.10.0:0.1.0')
  t.equal(buildOf(buildTag('0.1.0')), '0.1.0')
  t.equal(buildOf('1.10.0:27de64da'), '1.10.0', 'one of Consul')
  t.equal(buildOf(''), '')
})
