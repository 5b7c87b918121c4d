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

const [management, credential] = [uuid('1'), 'a'.repeat(64)]

/** Repeats `muster init` against an agent that runs with `agentsToken`. */
async function init(t: Test, agentsToken: string) {
  const home = temporaryDirectory(t)
  const [File, credentialFile] = [path.join(home, initFileName), path.join(home, 'local-credential')]
  writeFiles(home, { [initFileName]: { acl: { enabled: true, tokens: { initial_management: management } } } })
  fs.writeFileSync(credentialFile, credential)
  const received: string[] = []
  const server = http.createServer(({ url = '', rawHeaders, socket }, response) => {
    received.push(...rawHeaders)
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    const proof = localCredentialProof(credential, searchParams.get('nonce') ?? '', localConnectionName(socket) ?? '')
    const plan = { File, State: 'active', Warnings: [], Proof: initProof(agentsToken, credential) }
    if (pathname === localCredentialRoute) response.end(JSON.stringify({ File: credentialFile, Proofs: [proof] }))
    else if (pathname === initRoute) response.end(JSON.stringify(plan))
    else response.writeHead(400).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  const { err } = await commandLine(['init'], { port: (server.address() as AddressInfo).port, env: { HOME: home } })
  return { err, hasSentToken: received.some(header => header.includes(management)) }
}

void t.test('muster init sends the management token only to an agent that proves to have it', async t => {
  t.match(await init(t, uuid('2')), { err: /does not use the management token/, hasSentToken: false })
  t.match(await init(t, management), { hasSentToken: true })
})
