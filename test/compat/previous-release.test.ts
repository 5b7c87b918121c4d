import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { previousRelease } from '../../src/version.js'
import { releases } from './releases.js'

void t.test('the agent and the tests agree on the previous release', async t => {
  t.equal(releases.at(-1)?.version, previousRelease)
})

void t.test('no code remains for a rolling upgrade from an earlier release than the previous one', async t => {
  const files = ['src', 'client/src', 'packaging']
    .flatMap(folder => fs.readdirSync(folder, { recursive: true }).map(name => path.join(folder, String(name))))
    .filter(file => fs.statSync(file).isFile())
  const marks = files.flatMap(file =>
    [...fs.readFileSync(file, 'utf8').matchAll(/Needed for a rolling upgrade from (\d+\.\d+\.\d+)/g)].map(
      ([, release]) => ({ file, release }),
    ),
  )
  t.strictSame(
    marks.filter(({ release }) => release !== previousRelease),
    [],
    'delete the marked code',
  )
})
