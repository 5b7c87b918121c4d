// @requires kubectl dig git
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { previousRelease } from '../../compat/releases.js'
import { startKubeApiServer, type KubeApiServer } from '../../support/kube-apiserver.js'
import { Network } from '../../support/net.js'
import { readText } from '../../support/read-text.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { unpackImage, type Image } from './container.js'
import { previousImage } from './earlier-package.js'
import { startPod, type Pod } from './kubelet.js'
import { controllerOf, manifest, type Controller } from './manifest.js'
import { packageFile } from './packages.js'

const image = await unpackImage(t, packageFile(`-linux-${process.arch}-image.tar.gz`))
const servers = ['muster-server-0', 'muster-server-1', 'muster-server-2'] as const
const client = 'worker.example'

/** Returns the pod that the controller would create, with empty directories for its volume claims. */
function podOf({ metadata: { namespace }, spec: { template, volumeClaimTemplates = [] } }: Controller): object {
  const claimed = volumeClaimTemplates.map(({ metadata: { name } }) => ({ name, emptyDir: {} }))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...template.metadata, name: 'one', namespace },
    spec: { ...template.spec, volumes: [...template.spec.volumes, ...claimed] },
  }
}

/** Starts an API server. `kubectl` and `createSecrets` return their output, and reject if they fail or warn. */
async function startApi(t: Test) {
  const api = await startKubeApiServer(t)
  const bin = temporaryDirectory(t)
  fs.symlinkSync(path.join(image.root, 'usr/bin/muster'), path.join(bin, 'muster'))
  const attempt = (program: string, args: readonly string[], input = '') =>
    run(program, [...api.kubectlFlags, ...args], { input, env: { PATH: `${bin}:${process.env.PATH}` } })
  const must = async (program: string, args: readonly string[], input = ''): Promise<string> => {
    const { code, out, err } = await attempt(program, args, input)
    if (code !== 0 || err !== '') throw new Error(`${program} ${args.join(' ')}: ${err}`)
    return out
  }
  return {
    api,
    attempt,
    kubectl: (args: string, input = '') => must('kubectl', ['--namespace=muster', ...args.split(' ')], input),
    secret: (name: string, file: string) =>
      must('kubectl', [
        '--namespace=muster',
        'get',
        'secret',
        name,
        `--output=jsonpath={.data.${file.replace('.', '\\.')}}`,
      ]).then(text => atob(text).trim()),
    createSecrets: (script = 'packaging/kubernetes/create-secrets.sh') => must(script, []),
  }
}

/** Runs the pods of three servers and one client agent. As in Kubernetes, a server's next pod has a new address. */
async function startPods(t: Test, api: KubeApiServer, first: Image) {
  const network = await Network.open(4, { isolated: true })
  t.teardown(() => network.close())
  const names = [...servers, client]
  const volumes = names.map(() => temporaryDirectory(t))
  const pods = new Map<string, Pod>()
  const pod = (name: string): Pod => {
    const found = pods.get(name)
    if (found === undefined) throw new Error(`there is no pod ${name}`)
    return found
  }
  const start = async (name: string, from: Image): Promise<void> => {
    const hosts = network.hosts.slice(0, 3).map(({ address }) => `${address} muster-servers.muster.svc\n`)
    for (const { root } of [first, image]) {
      fs.writeFileSync(path.join(root, 'etc/hosts'), hosts.join(''))
      fs.writeFileSync(path.join(root, 'etc/host.conf'), 'multi on\n')
    }
    const host = network.hosts[names.indexOf(name)]
    const data = volumes[names.indexOf(name)]
    if (host === undefined || data === undefined) throw new Error(`no host for ${name}`)
    const controller = name === client ? 'daemonsets/muster-agent' : 'statefulsets/muster-server'
    pods.set(name, await startPod(t, api, { controller, name, host, data, image: from }))
  }
  const muster = async (name: string, args: string): Promise<string> => {
    const { out, err } = await pod(name).exec('muster', ...args.split(' '))
    return out + err
  }
  /** Starts the next pod in place of a stopped one. */
  const restart = async (name: string, { retainsData = true } = {}): Promise<void> => {
    if (!retainsData) volumes[names.indexOf(name)] = temporaryDirectory(t)
    if (name !== client) await network.readdress(pod(name).host)
    await start(name, image)
  }
  await Promise.all(names.map(name => start(name, first).then(() => pod(name).untilReady())))
  return {
    pod,
    muster,
    lookup: async (name: string, query: string): Promise<string> => {
      const { host } = pod(name)
      return (await run('ip', ['netns', 'exec', host.name, 'dig', '+short', `@${host.address}`, '-p8600', query])).out
    },
    sync: () => Promise.all(names.map(name => pod(name).sync())),
    restart,
    replace: async (name: string, options?: { readonly retainsData: boolean }): Promise<void> => {
      await pod(name).stop()
      await restart(name, options)
      await pod(name).untilReady()
    },
  }
}

type Pods = Awaited<ReturnType<typeof startPods>>

/** Returns the secret of a new token that can write keys and read the servers' health. */
async function createAppToken({ muster }: Pods): Promise<string> {
  await muster(servers[0], 'acl policy create -name=app -rules=operator="read"\nkey_prefix""{policy="write"}')
  const created = await muster(servers[0], 'acl token create -policy-name=app')
  return /^SecretID: +(\S+)/m.exec(created)?.[1] ?? created
}

/** Returns the steps of a rolling update that is watched by an application. */
function rollout(t: Test, { muster, lookup, sync, replace }: Pods, tokenFlag: string) {
  let round = 0
  /** Every agent resolves the service, and accepts a write. */
  const assertServing = async (step: string): Promise<void> => {
    for (const name of [...servers, client]) {
      t.match(await lookup(name, 'web.service.consul'), '10.0.0.4', `${step}: DNS on ${name}`)
      t.match(await muster(name, `kv put ${tokenFlag} round ${++round}`), /Success/, `${step}: a write on ${name}`)
    }
  }
  const roll = async (step: string, names: readonly string[]): Promise<void> => {
    await sync()
    for (const name of names) {
      await replace(name)
      // Simulates the readiness probe's successThreshold.
      const state = `operator autopilot state ${tokenFlag}`
      await until('all servers are healthy', async () => /^Failure Tolerance: +1$/m.test(await muster(client, state)))
      if (name === client)
        await until('the client has synced', async () => (await muster(client, 'ready')).includes('is ready'))
      await assertServing(`${step} ${name}`)
    }
  }
  return { assertServing, roll }
}

const untilInDns = ({ lookup }: Pods, name = client) =>
  until(`${name} serves DNS`, async () => (await lookup(name, 'web.service.consul')).includes('10.0.0.4'))

/** Returns the secret of the token with which the client agent registers the services in its files. */
function filesTokenOf({ pod }: Pods): string {
  const text = fs.readFileSync(path.join(pod(client).volumes.data ?? '', 'enrollment.json'), 'utf8')
  return (JSON.parse(text) as { secrets: Record<string, string> }).secrets.config_file_service_registration ?? ''
}

const previousFile = async (file: string): Promise<string> =>
  (await run('git', ['show', `${previousRelease.commit}:${file}`])).out

/** Adds a service to the ConfigMap, as the manifest suggests. */
const declareService = JSON.stringify({ data: { 'web.json': '{"service":{"name":"web","port":80}}' } })

const filesOf = async ({ volumes }: Pod): Promise<string> =>
  (await run('grep', ['-rah', '', ...Object.values(volumes)])).out

t.test('the Kubernetes manifest installs three servers and a client agent with ACLs enabled', async t => {
  const { api, attempt, kubectl, secret, createSecrets } = await startApi(t)
  await kubectl(`apply --server-side --validate=strict --filename=${manifest}`)
  const output = await createSecrets()
  const key = (await secret('muster-key', 'key.json5')).split("'")[1] ?? ''
  const management = await secret('muster-server-tokens', 'management.token')

  await t.test('create-secrets.sh creates the Kubernetes secrets only once, and prints no secret value', async t => {
    const before = await kubectl('get secrets --output=jsonpath={..data}')
    await createSecrets()
    t.equal(await kubectl('get secrets --output=jsonpath={..data}'), before)
    t.match(output, /^(secret\/[\w-]+ [\w-]+\n){3}$/)
  })

  await t.test("the Kubernetes API server admits the manifest's pods", async t => {
    await kubectl('label namespace muster pod-security.kubernetes.io/warn=restricted')
    for (const controller of [controllerOf('StatefulSet'), controllerOf('DaemonSet')]) {
      const pod = JSON.stringify(podOf(controller))
      const { code, err } = await attempt('kubectl', ['create', '--dry-run=server', '--filename=-'], pod)
      t.equal(code, 0, err)
      // Servers meet the strictest level of Pod Security; agents use the network and a directory of their node.
      t.equal(err.includes('would violate'), controller.metadata.name === 'muster-agent', err)
    }
  })

  await kubectl(`patch configmap muster --patch=${declareService}`)
  const pods = await startPods(t, api, image)
  const { pod, muster, restart, replace } = pods

  await t.test('every agent pod serves DNS, and requests without a token are denied', async t => {
    for (const name of [...servers, client]) await untilInDns(pods, name)
    t.match(await muster(client, 'kv put color red'), /Permission denied/)
    t.match(await muster(servers[0], 'kv put color red'), /Success/)
    t.equal((await muster(servers[0], 'members')).match(/ alive /g)?.length, 4)
  })

  await t.test('the documented command prints the newest scheduled snapshot of a server', async t => {
    const [, command = ''] = /sh -c '(.*)' > latest\.snap/.exec(readText('docs/kubernetes-and-ansible.md')) ?? []
    const inspect = () =>
      pod(servers[0]).exec('sh', '-c', `${command} > /tmp/snap && muster snapshot inspect /tmp/snap`)
    t.match(await until('there is one', async () => (await inspect()).out), /Index +\d+/)
  })

  await t.test('a client agent pod gets neither the encryption key nor a management token', async t => {
    const ofClient = await filesOf(pod(client))
    const ofServer = await filesOf(pod(servers[0]))
    for (const value of [key, management])
      t.strictSame([ofClient.includes(value), ofServer.includes(value)], [false, true])
    const token = filesTokenOf(pods)
    t.match(await muster(client, `acl token list -token=${token}`), /Permission denied/)
    t.match(await muster(client, `acl explain -token=${token} node:${servers[0]} write`), /bound to the node "worker/)
  })

  const statusOfClient = async () => /^worker\S+ +\S+ +(\w+)/m.exec(await muster(servers[0], 'members'))?.[1]
  const prune = () => muster(servers[0], `force-leave -prune ${client}`)
  const accessorOfClient = async () =>
    /^AccessorID: +(\S+)/m.exec(await muster(servers[0], `acl token read -self -token=${filesTokenOf(pods)}`))?.[1]

  await t.test('a node that is away for longer than its restart grace returns with its tokens', async t => {
    const before = await accessorOfClient()
    await pod(client).stop()
    await until('the node has left', async () => (await statusOfClient()) === 'left')
    await restart(client)
    await untilInDns(pods)
    t.strictSame([await accessorOfClient(), before?.length], [before, 36])
  })

  await t.test('a node that was reaped loses its tokens, and enrolls again when it returns', async t => {
    await pod(client).stop()
    await prune()
    await until('its tokens are deleted', async () => (await accessorOfClient()) === undefined)
    await restart(client)
    await until('it has new ones', accessorOfClient)
    await untilInDns(pods, servers[0])
    await untilInDns(pods)
    t.equal(await statusOfClient(), 'alive')
  })

  await t.test('a node that has lost its directory enrolls again at the same address', async t => {
    const previous = filesTokenOf(pods)
    await pod(client).stop()
    await restart(client, { retainsData: false })
    await until('it has new tokens', () => filesTokenOf(pods) !== previous)
    await untilInDns(pods)
    t.match(await muster(servers[0], `acl token read -self -token=${previous}`), 'ACL not found')
  })

  await t.test('a server pod that has lost its volume rejoins and gets the data', async t => {
    await replace(servers[2], { retainsData: false })
    await until('the pod has the data', async () => (await muster(servers[2], 'kv get -stale color')) === 'red\n')
    t.pass()
  })
})

t.test('an upgrade from the previous Kubernetes manifest, and a key rotation, cause no outage', async t => {
  const { api, kubectl, secret, createSecrets } = await startApi(t)
  const script = path.join(temporaryDirectory(t), 'create-secrets.sh')
  fs.writeFileSync(script, await previousFile('packaging/kubernetes/create-secrets.sh'), { mode: 0o755 })
  await kubectl('apply --filename=-', await previousFile(manifest))
  await createSecrets(script)
  await kubectl(`patch configmap muster --patch=${declareService}`)
  const pods = await startPods(t, api, await unpackImage(t, await previousImage()))
  const { pod, muster } = pods
  for (const name of [...servers, client]) await untilInDns(pods, name)
  const { roll, assertServing } = rollout(t, pods, `-token=${await createAppToken(pods)}`)
  const created = await muster(servers[0], 'acl token create -service-identity=api')
  await muster(client, `services register -name=api -token=${/^SecretID: +(\S+)/m.exec(created)?.[1] ?? created}`)
  const nodeId = async () => /^worker\S+ +(\S+)/m.exec(await muster(servers[0], 'catalog nodes -detailed'))?.[1]
  const id = await nodeId()

  const applied = await kubectl(`apply --filename=${manifest} --selector=app!=muster-agent`)
  t.strictSame(applied.match(/^\w+set\b/gm), ['statefulset'], 'the first step skips the client agents')
  await roll('upgraded', servers.toReversed())
  await kubectl(`apply --filename=${manifest}`)
  await roll('upgraded', [client])
  t.strictSame([await nodeId(), id?.length], [id, 36], 'the node retains its ID')
  t.match(await pods.lookup(client, 'api.service.consul'), '10.0.0.4', 'a registration through the API remains')
  t.match(await createSecrets(), /^$/, 'the script has nothing left to do')

  const key = (await secret('muster-key', 'key.json5')).split("'")[1] ?? ''
  const nextKey = (await muster(servers[0], 'keygen')).trim()
  for (const args of [`-install=${nextKey}`, `-use=${nextKey}`, `-remove=${key}`])
    t.equal((await pod(servers[0]).exec('muster', 'keyring', args)).code, 0, args.replace(/=.*/, ''))
  t.notOk((await filesOf(pod(client))).includes(nextKey), 'the client agent gets only the join key of the new key')
  await assertServing('rotated')

  await kubectl('delete secret muster-key')
  await kubectl(`create secret generic muster-key --from-literal=key.json5={encrypt:'${nextKey}'}`)
  await kubectl('delete secret muster-join')
  await createSecrets()
  await roll('with a new join token', servers.toReversed())
  await pod(client).stop()
  await muster(servers[0], `force-leave -prune ${client}`)
  await pods.restart(client, { retainsData: false })
  await t.resolves(untilInDns(pods), 'a new node enrolls after the rotation')
})
