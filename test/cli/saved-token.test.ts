// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { SavedTokens } from '../../src/cli/api/saved-token.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const agentIn = (dataDir: string) =>
  ({ secret: '', file: path.join(dataDir, 'local-credential'), target: { kind: 'unix', path: '/socket' } }) as const

t.test('a saved token is private, and belongs to one data directory and one node ID', async t => {
  const HOME = temporaryDirectory(t)
  const own = temporaryDirectory(t)
  const other = temporaryDirectory(t)
  for (const dataDir of [own, other]) fs.writeFileSync(path.join(dataDir, 'node-id'), 'first')
  const tokens = new SavedTokens({ HOME })
  const file = await tokens.write(agentIn(own), 'secret')
  t.equal(fs.statSync(path.dirname(file)).mode & 0o777, 0o700)
  t.equal(tokens.read(agentIn(own))?.token, 'secret')
  t.equal(tokens.read(agentIn(other)), undefined)
  fs.writeFileSync(path.join(own, 'node-id'), 'second')
  t.equal(tokens.read(agentIn(own)), undefined)
})

t.test("root does not use another user's home for its saved tokens", async t => {
  const HOME = temporaryDirectory(t)
  const dataDir = temporaryDirectory(t)
  await new SavedTokens({ HOME }).write(agentIn(dataDir), 'secret')
  fs.chownSync(HOME, 1001, 1001)
  t.equal(new SavedTokens({ HOME }).read(agentIn(dataDir)), undefined)
})
