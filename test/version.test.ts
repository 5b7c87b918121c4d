import fs from 'node:fs'
import t from 'tap'
import { buildOf, buildTag, version } from '../src/version.js'

t.test('the version in src/version.ts matches package.json', async t => {
  t.equal(version, (JSON.parse(fs.readFileSync('package.json', 'utf8')) as { version: string }).version)
})

t.test("a build tag holds a Consul version and muster's version, and buildOf returns muster's", async t => {
  t.equal(buildTag('0.1.0'), '1.10.0:0.1.0')
  t.equal(buildOf(buildTag('0.1.0')), '0.1.0')
  t.equal(buildOf('1.10.0:27de64da'), '1.10.0', 'the build tag of a real Consul')
  t.equal(buildOf(''), '')
})
