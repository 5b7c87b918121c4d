import t from 'tap'
import { musterProcess as muster } from '../support/muster.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test('muster check-config reports each Consul config key as supported, renamed or without effect', async t => {
  const cwd = temporaryDirectory(t, {
    'consul.d': {
      'consul.hcl': [
        'data_dir = "/opt/consul"',
        'acl_token = "secret-of-the-agent"',
        'ports { grpc = 8502 }',
        'raft_logstore { backend = "wal" }',
        'acl { down_policy = "deny" }',
        'acl_down_policy = "allow"',
      ].join('\n'),
      'a.json': '{"service": {"name": "a", "check": {"tcp": "127.0.0.1:1", "interval": "10s"}}}',
      'b.json': '{"services": [{"name": "b", "connect": {"sidecar_service": {}}}, {"name": "c"}]}',
    },
  })
  const { code, out, err } = await muster(['check-config', 'consul.d'], { cwd })
  t.equal(code, 0, err)
  const sections = new Map(
    out
      .trim()
      .split('\n\n')
      .map(text => text.split('\n'))
      .map(([heading = '', ...lines]) => [heading, lines.map(line => line.trim().split(/ {2,}/))]),
  )
  const about = (heading: string, key: string): readonly string[] | undefined =>
    sections.get(heading)?.find(([name]) => name === key)
  const unchanged = 'Works unchanged:'
  t.match(about(unchanged, 'data_dir'), ['data_dir', 'consul.d/consul.hcl:1:1', /choose another folder/])
  t.strictSame(about(unchanged, 'service.check.tcp'), ['service.check.tcp', 'consul.d/a.json:1:37'])
  t.strictSame(about(unchanged, 'services.name'), ['services.name', 'consul.d/b.json:1:16 and 1 more'])
  t.match(about('Works, but has a newer spelling:', 'acl_token'), [
    'acl_token',
    'consul.d/consul.hcl:2:1',
    /acl\.tokens\.default/,
  ])
  const idle = 'Has no effect:'
  t.match(about(idle, 'ports.grpc'), ['ports.grpc', 'consul.d/consul.hcl:3:9', /service mesh/])
  t.match(about(idle, 'raft_logstore'), ['raft_logstore', 'consul.d/consul.hcl:4:1', /etcd/])
  t.match(about(idle, 'services.connect'), ['services.connect', 'consul.d/b.json:1:29', 'muster has no service mesh'])
  t.match(about(idle, 'acl_down_policy'), ['acl_down_policy', 'consul.d/consul.hcl:6:1', /"acl\.down_policy" is given/])
  t.notMatch(out, /secret-of-the-agent/)
})

t.test('muster check-config first lists the config keys that prevent startup, and exits with 1', async t => {
  const cwd = temporaryDirectory(t, {
    'cloud.hcl': 'server = true\nretry_join = ["provider=azure tag_name=a tag_value=b"]',
    'half.json': '{"service": ',
  })
  t.match(await muster(['check-config', 'cloud.hcl'], { cwd }), {
    code: 1,
    out: /^Must be fixed before an agent can start:\n {2}retry_join +cloud\.hcl:2:1 .*exec=PROGRAM[^]* server +cloud\.hcl:1:1\n/,
  })
  t.match(await muster(['check-config', 'half.json'], { cwd }), {
    code: 1,
    out: /^Other diagnostics:\n {2}half\.json:1:12 error syntax/,
  })
  const { Keys } = JSON.parse((await muster(['check-config', '-format=json', 'cloud.hcl'], { cwd })).out) as {
    readonly Keys: readonly { readonly Key: string; readonly Fate: string }[]
  }
  t.strictSame(
    Keys.map(({ Key, Fate }) => [Key, Fate]),
    [
      ['server', 'kept'],
      ['retry_join', 'refused'],
    ],
  )
  t.match(await muster(['check-config'], { cwd }), { code: 1, err: /Must specify at least one/ })
})
