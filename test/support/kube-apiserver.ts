// @requires kube-apiserver
import { spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { Agent, request } from 'undici'
import { testCa, writePem } from './test-ca.js'
import { startEtcd } from './etcd.js'
import { loopbackAddress } from './loopback-address.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** A Kubernetes API server with RBAC, but without nodes or controllers: pods are stored and never run. */
export interface KubeApiServer {
  /** `https://127.x.y.z:6443` */
  readonly url: string
  readonly caFile: string
  /** The bearer token of an administrator. */
  readonly token: string
  /** The flags that connect `kubectl` to this server as the administrator. */
  readonly kubectlFlags: readonly string[]
  /** Sends a request as the administrator and returns the JSON response. Rejects unless the status is 2xx. */
  call(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', target: string, body?: object): Promise<unknown>
}

/** Starts etcd and kube-apiserver on loopback addresses of their own. Both stop when the test ends. */
export async function startKubeApiServer(t: Test): Promise<KubeApiServer> {
  const etcd = await startEtcd(t)
  const address = await loopbackAddress()
  const directory = temporaryDirectory(t)
  const url = `https://${address}:6443`
  const token = randomUUID()
  const issuer = testCa()
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const files = writePem(directory, {
    ca: issuer.ca,
    ...issuer.sign('kubernetes', 9, [address]),
    signing: privateKey.export({ type: 'pkcs1', format: 'pem' }).toString(),
  })
  fs.writeFileSync(path.join(directory, 'tokens.csv'), `${token},admin,admin,system:masters\n`)
  const failure = launch(t, {
    'etcd-servers': etcd.endpoint,
    'bind-address': address,
    'advertise-address': address,
    'tls-cert-file': files.cert,
    'tls-private-key-file': files.key,
    'token-auth-file': path.join(directory, 'tokens.csv'),
    'authorization-mode': 'RBAC',
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': files.signing,
    'service-account-signing-key-file': files.signing,
    'service-cluster-ip-range': '10.96.0.0/16',
    'endpoint-reconciler-type': 'none',
    // No controller creates the default service accounts.
    'disable-admission-plugins': 'ServiceAccount',
  })

  const dispatcher = new Agent({ connect: { ca: issuer.ca } })
  t.teardown(() => dispatcher.destroy())
  const call: KubeApiServer['call'] = async (method, target, body) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = { 'authorization': `Bearer ${token}`, 'content-type': type }
    const response = await request(url + target, { method, headers, dispatcher, body: JSON.stringify(body) })
    const text = await response.body.text()
    if (response.statusCode >= 300) throw new Error(`${method} ${target}: ${response.statusCode} ${text}`)
    return JSON.parse(text) as unknown
  }
  await until('kube-apiserver responds', () => failure() ?? call('GET', '/api/v1/namespaces/default'))
  if (failure() !== undefined) throw new Error(failure())
  const kubectlFlags = [
    '--kubeconfig=/dev/null',
    `--cache-dir=${directory}`,
    `--server=${url}`,
    `--certificate-authority=${files.ca}`,
    `--token=${token}`,
  ]
  return { url, caFile: files.ca, token, kubectlFlags, call }
}

/** Returns a function that gives the end of the server's log once it has exited. */
function launch(t: Test, flags: Readonly<Record<string, string>>): () => string | undefined {
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
  const server = spawn('kube-apiserver', args, { stdio: ['ignore', 'ignore', 'pipe'] })
  let log = ''
  server.stderr.on('data', (chunk: Buffer) => {
    log = (log + chunk.toString()).slice(-4000)
  })
  const closed = new Promise(resolve => server.once('close', resolve))
  t.teardown(async () => {
    server.kill('SIGKILL')
    await closed
  })
  return () => (server.exitCode === null ? undefined : `kube-apiserver exited:\n${log}`)
}
