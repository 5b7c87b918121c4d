import t from 'tap'
import { openConf } from './support.js'

void t.test('config keys of current Consul releases are accepted, and the supported ones take effect', async t => {
  const rule = { name: 'r', auth_method: 'm', bind_type: 'templated-policy', bind_name: 'builtin/service' }
  const load = openConf(
    t,
    {
      'agent.json': {
        consul_version: '1.21',
        disable_kv_key_validation: true,
        performance: { enable_xds_load_balancing: false },
        limits: { request_limits: { mode: 'enforcing', read_rate: 100, write_rate: 0.5 } },
        watches: [{ type: 'nodes', filter: 'Meta.rack == r1', args: ['true'] }],
        acl: {
          enabled: true,
          declared: {
            policies: [{ name: 'team/web', rules: '' }],
            roles: [{ name: 'audit', policies: ['builtin/global-read-only', 'team/web'] }],
            auth_methods: [
              { name: 'm', type: 'jwt', max_token_ttl: '720h', config: { JWKSURL: 'http://127.0.0.1:1' } },
            ],
            binding_rules: [{ ...rule, bind_vars: { name: 'web' } }],
          },
        },
      },
    },
    ['-grpc-tls-port=8503'],
  ).load()
  t.strictSame(
    load.diagnostics.filter(({ severity }) => severity === 'error'),
    [],
  )
  t.match(load.settings, {
    consulVersion: '1.21',
    limits: { requestLimits: { mode: 'enforcing', readRate: 100, writeRate: 0.5 } },
  })
  t.match(JSON.stringify([...load.declared.access.values()]), '"bindVars":{"name":"web"}')
})

void t.test('an unknown consul_version is an error', async t => {
  const found = (content: object) => openConf(t, { 'agent.json': content }).load()
  t.match(found({ consul_version: '1.15' }).diagnostics, [{ severity: 'error', message: /consul_version/ }])
})

void t.test('keys of Consul 2 have no effect, but one that restricts the key exchange is rejected', async t => {
  const found = (content: object) => openConf(t, { 'agent.json': content }).load().diagnostics
  const errors = found({
    token_dirs: '/run/tokens',
    federation_state_anti_entropy_sync_interval: '5s',
    feature_gates: { bootstrap: { a: true } },
    limits: { grpc_max_conns_per_client: 5, rpc_max_header_bytes: 256, http_max_request_body_size: 1024 },
    tls: { grpc: { tls_ecdh_curves: 'X25519' } },
    service: { name: 'web', ai: { role: 'agent' } },
  }).filter(({ severity }) => severity === 'error')
  t.strictSame(errors, [])
  for (const block of ['defaults', 'https', 'internal_rpc'])
    t.match(found({ tls: { [block]: { tls_ecdh_curves: 'X25519' } } }), [
      { severity: 'error', message: /not supported/ },
    ])
})
