// @requires linux
import fs from 'node:fs'
import http from 'node:http'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  localConnectionName,
  localCredentialProof,
  localCredentialRoute,
} from '../../src/model/acl/local-credential.js'
import { initFileName, initProof, initRoute } from '../../src/model/cluster-init.js'
import { uuid } from '../catalog/samples.js'
import { writeFiles } from '../declared/datacenter.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const management = uuid('1')
const credential = 'a'.repeat(64)

/** Runs `muster init` against an agent that has `agentsToken`. It is a repetition unless `restartStatus` is given. */
async function init(t: Test, agentsToken: string, restartStatus?: number) {
  const home = temporaryDirectory(t)
  const File = path.join(home, initFileName)
  const credentialFile = path.join(home, 'local-credential')
  if (restartStatus === undefined)
    writeFiles(home, { [initFileName]: { acl: { enabled: true, tokens: { initial_management: management } } } })
  fs.writeFileSync(credentialFile, credential)
  const received: string[] = []
  const server = http.createServer(({ method, url = '', rawHeaders, socket }, response) => {
    received.push(...rawHeaders)
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    const proof = localCredentialProof(credential, searchParams.get('nonce') ?? '', localConnectionName(socket) ?? '')
    const State = restartStatus === undefined ? 'active' : 'missing'
    const plan = {
      File,
      State,
      Uid: process.geteuid?.(),
      Bind: '',
      Warnings: [],
      Proof: initProof(agentsToken, credential),
    }
    if (pathname === localCredentialRoute) response.end(JSON.stringify({ File: credentialFile, Proofs: [proof] }))
    else if (pathname === initRoute)
      response.writeHead(method === 'PUT' ? (restartStatus ?? 400) : 200).end(JSON.stringify(plan))
    else response.writeHead(400).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  const { err } = await commandLine(['init'], { port: (server.address() as AddressInfo).port, env: { HOME: home } })
  return { err, hasFile: fs.existsSync(File), hasSentToken: received.some(header => header.includes(management)) }
}

void t.test('muster init sends the management token only to an agent that proves to have it', async t => {
  t.match(await init(t, uuid('2')), { err: /does not use the management token/, hasSentToken: false })
  t.match(await init(t, management), { hasSentToken: true })
})

void t.test('muster init retains the new file with the secrets only if the agent accepts it', async t => {
  t.match(await init(t, management, 200), { hasFile: true })
  t.match(await init(t, management, 409), { hasFile: false })
})
