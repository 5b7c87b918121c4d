import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { folderWith } from '../support/conda.js'
import { startEtcd } from '../support/etcd.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { run, type Outcome } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { controllerOf, manifest, type Controller } from './manifest.js'

/** A pod as the controller would make it, with something else for the claims that it would make too. */
function podOf({ metadata: { namespace }, spec: { template, volumeClaimTemplates = [] } }: Controller): object {
  const claimed = volumeClaimTemplates.map(({ metadata: { name } }) => ({ name, emptyDir: {} }))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...template.metadata, name: 'one', namespace },
    spec: { ...template.spec, volumes: [...template.spec.volumes, ...claimed] },
  }
}

/** Starts the API of a Kubernetes without any machine; gives what runs kubectl there. */
async function startApi(t: Test, folder: string): Promise<(input: string, ...args: string[]) => Promise<Outcome>> {
  const [etcd, address, place] = [await startEtcd(t), await loopbackAddress(), temporaryDirectory(t)]
  const key = path.join(place, 'key.pem')
  await run('openssl', ['genrsa', '-out', key, '2048'])
  fs.writeFileSync(path.join(place, 'tokens.csv'), 'secret,admin,admin,system:masters\n')
  const flags = {
    'etcd-servers': etcd.endpoint,
    'bind-address': address,
    'advertise-address': address,
    'cert-dir': place,
    'token-auth-file': path.join(place, 'tokens.csv'),
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-cluster-ip-range': '10.96.0.0/16',
    'endpoint-reconciler-type': 'none',
    // A controller would make the accounts, and there is none.
    'disable-admission-plugins': 'ServiceAccount',
  }
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
  const server = spawn(path.join(folder, 'kube-apiserver'), args, { stdio: 'ignore' })
  const ended = new Promise(resolve => server.once('exit', resolve))
  t.teardown(async () => {
    server.kill('SIGKILL')
    await ended
  })
  const access = [`--server=https://${address}:6443`, '--insecure-skip-tls-verify', '--token=secret']
  const kubectl = (input: string, ...more: string[]): Promise<Outcome> =>
    run(path.join(folder, 'kubectl'), ['--kubeconfig=/dev/null', `--cache-dir=${place}`, ...access, ...more], { input })
  await until('the API answers', async () => (await kubectl('', 'get', 'namespace', 'default')).code === 0, 120_000)
  return kubectl
}

const packages = ['kubernetes-server', 'kubernetes-client']
const folder = await folderWith('kubernetes', ['kube-apiserver', 'kubectl'], packages)
const skip = folder === undefined && 'install kube-apiserver and kubectl, or micromamba, which fetches them'

void t.test('Kubernetes takes the manifest, and the pods that come of it', { skip }, async t => {
  const kubectl = await startApi(t, folder ?? '')
  t.matchStrict(await kubectl('', 'apply', '--validate=strict', `--filename=${manifest}`), { code: 0, err: '' })

  const { out } = await kubectl('', 'apply', `--filename=${manifest}`, '--selector=app!=muster-agent')
  t.strictSame(out.match(/^\w+set\b/gm), ['statefulset'], 'the first step of an upgrade skips the client agents')

  await kubectl('', 'label', 'namespace', 'muster', 'pod-security.kubernetes.io/warn=restricted')
  for (const controller of [controllerOf('StatefulSet'), controllerOf('DaemonSet')]) {
    const pod = JSON.stringify(podOf(controller))
    const { code, err } = await kubectl(pod, 'create', '--dry-run=server', '--filename=-')
    t.equal(code, 0, err)
    // Of the levels of Pod Security, servers keep to the strictest; agents use the network and a folder of their node.
    t.equal(err.includes('would violate'), controller.metadata.name === 'muster-agent', err)
  }
})
