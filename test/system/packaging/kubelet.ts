// @requires root curl
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import type { KubeApiServer } from '../../support/kube-apiserver.js'
import type { Host } from '../../support/net.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startContainer, type Container, type Image } from './container.js'
import type { ContainerSpec, Controller, VolumeSpec } from './manifest.js'

export interface Pod extends Container {
  readonly host: Host
  /** The host directory of each volume, by name. */
  readonly volumes: Readonly<Record<string, string>>
  /** Waits for the readiness probe. */
  untilReady(): Promise<unknown>
  /** Brings the mounted ConfigMaps and secrets up to date. */
  sync(): Promise<void>
  /** Runs the preStop hook, sends SIGTERM, and waits for the exit. */
  stop(): Promise<void>
}

export interface PodOptions {
  /** Such as `statefulsets/muster-server`. */
  readonly controller: string
  /** The name of the pod and of its node. */
  readonly name: string
  readonly host: Host
  /** The persistent volume or host path, which outlives the pod. */
  readonly data: string
  readonly image: Image
}

/** Acts as a kubelet: starts a pod from the controller's current template in the API server. */
export async function startPod(t: Test, api: KubeApiServer, options: PodOptions): Promise<Pod> {
  const { controller, host, data } = options
  const stored = (await api.call('GET', `/apis/apps/v1/namespaces/muster/${controller}`)) as Controller
  const { spec } = stored.spec.template
  const volumes: Record<string, string> = { data }
  for (const { name, emptyDir } of spec.volumes) {
    volumes[name] ??= temporaryDirectory(t)
    fs.chmodSync(volumes[name], emptyDir === undefined ? 0o755 : 0o777)
  }
  if (spec.securityContext.fsGroup !== undefined) {
    fs.chownSync(data, 0, spec.securityContext.fsGroup)
    fs.chmodSync(data, 0o2775)
  }
  const sync = async (): Promise<void> => {
    for (const volume of spec.volumes) await project(api, volume, volumes[volume.name] ?? '')
  }
  await sync()
  for (const init of spec.initContainers ?? []) {
    const { exitCode, output } = runContainer(t, init, volumes, options)
    if ((await exitCode()) !== 0) throw new Error(`an init container failed: ${output()}`)
  }
  const [{ lifecycle, readinessProbe }] = spec.containers
  const container = runContainer(t, spec.containers[0], volumes, options)
  const probe = `http://${host.address}:${readinessProbe?.httpGet.port}${readinessProbe?.httpGet.path}`
  return {
    ...container,
    host,
    volumes,
    sync,
    untilReady: () =>
      until(`${options.name} is ready`, async () => {
        const { code, out } = await run('ip', ['netns', 'exec', host.name, 'curl', '-s', '--fail-with-body', probe])
        if (code !== 0) throw new Error(`${out}\n${container.output()}`)
        return true
      }),
    stop: async () => {
      if (lifecycle === undefined || (await container.exec(...lifecycle.preStop.exec.command)).code === 0)
        await container.kill('SIGTERM')
      await container.exitCode()
    },
  }
}

function runContainer(t: Test, spec: ContainerSpec, volumes: Pod['volumes'], options: PodOptions): Container {
  const { name, host, image } = options
  const fields: Readonly<Record<string, string>> = {
    'metadata.name': name,
    'spec.nodeName': name,
    'status.podIP': host.address,
    'status.hostIP': host.address,
  }
  const env = new Map<string, string>()
  const expand = (text: string): string => text.replaceAll(/\$\((\w+)\)/g, (all, key: string) => env.get(key) ?? all)
  for (const { name, value = '', valueFrom } of spec.env ?? [])
    env.set(name, fields[valueFrom?.fieldRef.fieldPath ?? ''] ?? expand(value))
  const Env = [...image.Env, ...[...env].map(entry => entry.join('='))]
  const User = spec.securityContext.runAsUser === 0 ? '0:0' : image.User
  const command = [...(spec.command ?? image.Entrypoint), ...(spec.args ?? [])].map(expand)
  const mounts = Object.fromEntries(spec.volumeMounts.map(({ name, mountPath }) => [mountPath, volumes[name] ?? '']))
  return startContainer(t, { ...image, Env, User }, command, { network: `/run/netns/${host.name}`, mounts })
}

/** Writes the files of a projected volume. Rejects if a required source is missing, for which a kubelet would wait. */
async function project(api: KubeApiServer, { projected }: VolumeSpec, directory: string): Promise<void> {
  if (projected === undefined) return
  const files = new Map<string, Buffer>()
  for (const [kind, { name, optional }] of projected.sources.flatMap(source => Object.entries(source))) {
    const { items } = (await api.call('GET', `/api/v1/namespaces/muster/${kind.toLowerCase()}s`)) as {
      items: readonly { metadata: { name: string }; data: Record<string, string> }[]
    }
    const source = items.find(({ metadata }) => metadata.name === name)
    if (source === undefined && optional !== true) throw new Error(`the ${kind} ${name} does not exist`)
    for (const [file, text] of Object.entries(source?.data ?? {}))
      files.set(file, Buffer.from(text, kind === 'secret' ? 'base64' : 'utf8'))
  }
  for (const [file, content] of files) {
    fs.writeFileSync(path.join(directory, '.next'), content, { mode: 0o644 })
    fs.renameSync(path.join(directory, '.next'), path.join(directory, file))
  }
  for (const file of fs.readdirSync(directory)) if (!files.has(file)) fs.rmSync(path.join(directory, file))
}
