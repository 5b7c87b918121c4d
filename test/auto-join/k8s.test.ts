import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import t from 'tap'
import { serviceAccount } from '../../src/auto-join/providers/k8s.js'
import { startIdentityServer } from '../acl/auth/identity-server.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { runLookup } from './lookups.js'

void t.test('an error of the Kubernetes API is reported without the token of the service account', async t => {
  const api = await startIdentityServer(t)
  api.reply = ({ authorization }) => ({
    status: 401,
    text: JSON.stringify({ message: `bad ${authorization?.slice(7)}` }),
  })
  const folder = temporaryDirectory(t)
  fs.writeFileSync(path.join(folder, 'token'), 'Zq9Kp4Xw7Jm2')
  fs.writeFileSync(path.join(folder, 'ca.crt'), api.caCert)
  const { openSync } = fs
  fs.openSync = (file, ...rest) =>
    openSync(typeof file === 'string' ? file.replace(serviceAccount, folder) : file, ...rest)
  syncBuiltinESMExports()
  t.teardown(() => {
    fs.openSync = openSync
    syncBuiltinESMExports()
  })
  const { hostname, port } = new URL(api.url)
  const env = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port }
  await t.rejects(runLookup(t, 'provider=k8s', env), { message: /status 401: bad <hidden>/ })
})
