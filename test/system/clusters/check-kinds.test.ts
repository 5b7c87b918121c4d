// @requires coreutils
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import http2 from 'node:http2'
import path from 'node:path'
import tls from 'node:tls'
import t from 'tap'
import { checkKinds, type KindName } from '../../../src/checks/schema/index.js'
import { newCluster } from '../../support/cluster.js'
import { listening } from '../../support/listening.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { testCa } from '../../support/test-ca.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

/** Responds to every gRPC call with SERVING. */
const grpcServer = () =>
  http2.createServer((_, response) => {
    response.setHeader('content-type', 'application/grpc')
    response.addTrailers({ 'grpc-status': '0' })
    response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]))
  })

/** A container engine in which the name of a container is the exit code of its programs. */
const engine = () =>
  http.createServer((request, response) => {
    const [, , id, verb] = (request.url ?? '').split('/')
    response.end(verb === 'start' ? '' : JSON.stringify({ Id: id, ExitCode: Number(id) }))
  })

void t.test('every kind of check decides about its service, on a server and on a client agent', async t => {
  const bin = temporaryDirectory(t)
  fs.writeFileSync(path.join(bin, 'systemctl'), '#!/bin/sh\necho "$3"\n', { mode: 0o755 })
  const web = `127.0.0.1:${(await startWebServer(t)).port}`
  const rpc = `127.0.0.1:${await listening(t, grpcServer())}`
  const secure = `127.0.0.1:${await listening(t, tls.createServer(testCa().sign('shop')))}`
  const silent = createSocket('udp4').bind(0, '127.0.0.1')
  t.teardown(() => silent.close())
  await once(silent, 'listening')
  const closed = '127.0.0.1:1'
  // For each kind, a check that passes and one that fails.
  const checks: Record<KindName, readonly [object, object]> = {
    http: [{ http: `http://${web}/` }, { http: `http://${closed}/` }],
    tcp: [{ tcp: web }, { tcp: closed }],
    udp: [{ udp: `127.0.0.1:${silent.address().port}`, timeout: '1s' }, { udp: closed }],
    grpc: [{ grpc: rpc }, { grpc: closed }],
    h2ping: [{ h2ping: rpc, h2ping_use_tls: false }, { h2ping: closed }],
    tls: [{ tls: secure, tls_skip_verify: true }, { tls: secure }],
    script: [{ args: ['true'] }, { args: ['sh', '-c', 'echo no; exit 2'] }],
    os_service: [{ os_service: 'active' }, { os_service: 'failed' }],
    docker: ['0', '2'].map(id => ({ docker_container_id: id, args: ['check'] })) as [object, object],
    ttl: [
      { ttl: '1h', status: 'passing' },
      { ttl: '1s', status: 'passing' },
    ],
    alias: ['tcp-up', 'tcp-down'].map(id => ({ alias_node: 's1', alias_service: id })) as [object, object],
  }
  const services = checkKinds.flatMap(({ name, polled }) =>
    checks[name].map((check, index) => ({
      name: `${name}-${index === 0 ? 'up' : 'down'}`,
      check: { ...check, ...(polled && { interval: '1s', status: index === 0 ? 'critical' : 'passing' }) },
    })),
  )
  const env = {
    PATH: `${bin}:${process.env.PATH ?? ''}`,
    DOCKER_HOST: `tcp://127.0.0.1:${await listening(t, engine())}`,
  }
  const conf = { 'services.json': { enable_local_script_checks: true, services } }
  const cluster = newCluster(t)
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf, env })).start()
  await (await cluster.add({ name: 'c1', role: 'client', flags: [`-retry-join=${server.address}`], conf, env })).start()
  for (const node of ['s1', 'c1'])
    for (const { name } of services) {
      const hasStatus = async () => {
        const found = await server.get<{ Node: string; Status: string }[]>(`/v1/health/checks/${name}`)
        return found.find(one => one.Node === node)?.Status === (name.endsWith('-up') ? 'passing' : 'critical')
      }
      t.ok(await until(`${name} on ${node} has its status`, hasStatus))
    }
})
