import t from 'tap'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { isReadinessLevel } from '../../../src/agent/index.js'
import { agentFlags, validatePaths, validateText } from '../../../src/config/index.js'
import { readText } from '../../support/read-text.js'
import { controllerOf } from './manifest.js'

t.test('the packaged /etc/muster files are valid, including their commented-out settings', async t => {
  t.strictSame(validatePaths(['packaging/etc']).diagnostics, [])
  const text = readText('packaging/etc/00-agent.json5').replaceAll(/^ {2}\/\/ (?=[a-z_]+:)/gm, '  ')
  t.match(text, /^ {2}retry_join/m)
  t.strictSame(validateText('00-agent.json5', text, 'json').diagnostics, [])
})

t.test('the Kubernetes manifest uses only valid agent settings, flags and /v1/agent/ready levels', async t => {
  const manifest = readText('packaging/kubernetes/muster.yaml')
  const [, settings = ''] = /^ {2}agent\.json5: \|\n((?: {4}.*\n)+)/m.exec(manifest) ?? []
  t.match(settings, /retry_join/)
  t.strictSame(validateText('agent.json5', settings, 'json').diagnostics, [])
  const commands = [...manifest.matchAll(/^ +args:\n((?: +- .*\n)+)/gm)].map(([, lines = '']) =>
    lines
      .trim()
      .split('\n')
      .map(line => line.trim().slice(2)),
  )
  t.equal(commands.length, 2)
  for (const [command, ...flags] of commands) {
    t.equal(command, 'agent')
    t.strictSame(parseFlags(agentFlags, flags).positional, [])
  }
  const levels = [...manifest.matchAll(/\/v1\/agent\/ready\?level=(\w+)/g)].map(([, level = '']) => level)
  t.equal(levels.length, 4)
  for (const level of levels) t.ok(isReadinessLevel(level), level)
})

t.test('the Kubernetes manifest mounts no server secret in client agents', async t => {
  const secretsOf = (kind: 'StatefulSet' | 'DaemonSet'): readonly string[] =>
    controllerOf(kind)
      .spec.template.spec.volumes.flatMap(({ projected }) => projected?.sources ?? [])
      .flatMap(({ secret }) => secret?.name ?? [])
  t.strictSame(secretsOf('StatefulSet'), ['muster-key', 'muster-server-tokens', 'muster-join'])
  t.strictSame(secretsOf('DaemonSet'), ['muster-join'])
})

t.test('a kubelet neither evicts the pods of the Kubernetes manifest nor kills a slow start', async t => {
  for (const kind of ['StatefulSet', 'DaemonSet'] as const)
    t.match(controllerOf(kind).spec.template.spec, {
      priorityClassName: /^system-(cluster|node)-critical$/,
      containers: [{ startupProbe: { periodSeconds: 5, failureThreshold: 120 } }],
    })
  t.strictSame(controllerOf('DaemonSet').spec.template.spec.tolerations, [{ operator: 'Exists' }])
})

t.test('a rolling update waits between servers without minReadySeconds, and all servers start together', async t => {
  t.match(controllerOf('StatefulSet').spec, {
    podManagementPolicy: 'Parallel',
    template: { spec: { containers: [{ readinessProbe: { periodSeconds: 5, successThreshold: 7 } }] } },
  })
})
