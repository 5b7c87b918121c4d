import t from 'tap'
import { isLookup, parseLookup, withoutLookupSecrets } from '../../src/auto-join/index.js'
import { signedHeaders } from '../../src/auto-join/providers/aws-auth.js'
import { podAddress } from '../../src/auto-join/providers/k8s.js'
import { validateText } from '../../src/config/index.js'

const aws = 'provider=aws tag_key=a tag_value=b'

const errorsOf = (config: object): readonly string[] =>
  validateText('a.json', JSON.stringify(config), 'json')
    .diagnostics.filter(({ severity }) => severity === 'error')
    .map(({ message, hint = '' }) => `${message}. ${hint}`)

void t.test('retry_join accepts valid auto-join entries together with plain addresses', async t => {
  for (const [entry, name] of [
    [aws, 'provider=aws'],
    [' tag_value = "a b=\\"c\\\\" "tag_key"=Name provider=aws region="" service=ec2\n', 'provider=aws'],
    [`${aws} addr_type=public_v6 access_key_id=a secret_access_key=a/b+c session_token="c=="`, 'provider=aws'],
    ['provider=gce tag_value=a label_key=b label_value=c project_name=d zone_pattern=us-(east|west).*', 'provider=gce'],
    ['provider=k8s', 'provider=k8s'],
    ['provider=k8s namespace=a label_selector="app=b,c in (d)" host_network=true', 'provider=k8s'],
    ['provider=srv service=muster domain=example.test', 'provider=srv'],
    ['exec=discover -q addrs provider=azure', 'exec=discover'],
  ] as const) {
    t.equal(parseLookup(entry).name, name, entry)
    t.strictSame(errorsOf({ server: true, retry_join: ['10.0.0.1', entry], retry_join_wan: [entry] }), [], entry)
  }
  for (const entry of ['10.0.0.1:8301', 'provider.test', 'exec', '{{ GetAllInterfaces | include "name" "a=b" }}'])
    t.equal(isLookup(entry), false, entry)
})

void t.test('config validation rejects an invalid auto-join entry and explains what is wrong with it', async t => {
  for (const [entry, expected] of [
    ['provider=azure tag_name=a', /provider "azure" is not supported.*aws, gce, k8s, srv.*exec=/],
    ['provider=constructor', /is not supported.*exec=/],
    ['provder=aws', /provider= is missing.*exec=/],
    [`${aws} service=ecs`, /only service=ec2.*exec=/],
    [`${aws} ecs_cluster=a`, /key "ecs_cluster" is not supported.*exec=/],
    [`${aws} profile=""`, /key "profile" is not supported.*exec=/],
    ['provider=gce tag_value=a credentials_file=/a.json', /key "credentials_file" is not supported.*exec=/],
    ['provider=k8s kubeconfig=/a', /key "kubeconfig" is not supported.*exec=/],
    [`${aws} tag_key=c`, /key "tag_key" is repeated/],
    ['provider=k8s label_selector=app=muster', /expected key=value at character 14.*double quotes/],
    ['provider=k8s namespace="a', /at character 14/],
    ['provider=k8s namespace="\\q"', /at character 14/],
    ['provider=k8s namespace=', /at character 14/],
    ['10.0.0.1 provider=k8s', /at character 1\./],
    ['provider=aws tag_key=a tag_value=""', /requires tag_key and tag_value/],
    [`${aws} addr_type=private_v6`, /addr_type must be/],
    [`${aws} region=a.test/`, /region must be/],
    [`${aws} endpoint=ec2.test`, /endpoint must be an http or https URL/],
    [`${aws} access_key_id=a`, /require both/],
    [`${aws} session_token=a`, /require both/],
    ['provider=gce', /requires tag_value, or label_key/],
    ['provider=gce tag_value=a label_key=b', /require each other/],
    ['provider=gce tag_value=a zone_pattern=[', /not a valid RE2/],
    ['provider=k8s host_network=maybe', /true or false/],
    ['provider=srv service=a', /requires service and domain/],
    ['exec= ', /names no program/],
  ] as const)
    t.match(errorsOf({ retry_join: [entry] }).join('\n'), expected, entry)
  for (const key of ['start_join', 'start_join_wan'])
    t.match(errorsOf({ server: true, [key]: ['exec=a'] }), [/only addresses.*retry_join/], key)
})

void t.test('the secrets of an auto-join entry are masked, and the rest is unchanged', async t => {
  for (const [entry, masked = entry] of [
    ['10.0.0.1:8301'],
    [aws],
    ['exec=/opt/token-finder --region eu 3'],
    [
      'access_key_id=AK provider=aws tag_value="token" "secret_access_key" = "a \\" b=c" session_token=d region=e',
      'access_key_id=hidden provider=aws tag_value="token" "secret_access_key" = hidden session_token=hidden region=e',
    ],
    [
      'exec=discover addrs provider=azure secret_access_key=a== --api-key b -password=c https://u:d@h/ e',
      'exec=discover addrs provider=azure secret_access_key=hidden --api-key hidden -password=hidden https://u:hidden@h/ e',
    ],
  ] as const)
    t.equal(withoutLookupSecrets(entry), masked)
})

void t.test('request signing matches the case post-x-www-form-urlencoded of the AWS SigV4 test suite', async t => {
  const { authorization } = signedHeaders({
    url: new URL('https://example.amazonaws.com'),
    body: 'Param1=value1',
    region: 'us-east-1',
    service: 'service',
    credentials: { id: 'AKIDEXAMPLE', secret: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY' },
    now: new Date('2015-08-30T12:36:00Z'),
  })
  t.strictSame(authorization?.split(', '), [
    'AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request',
    'SignedHeaders=content-type;host;x-amz-date',
    'Signature=ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a',
  ])
})

void t.test("Kubernetes auto-join returns a running pod's address, with the port from its annotation", async t => {
  const ports = [
    { name: 'lan', containerPort: 8301, hostPort: 9301 },
    { name: 'wan', containerPort: 8302 },
  ]
  for (const [port, status, onHost, expected] of [
    [undefined, {}, false, '10.1.0.1'],
    [undefined, {}, true, '10.0.0.1'],
    [undefined, { conditions: [{ type: 'Ready', status: 'True' }] }, false, '10.1.0.1'],
    [undefined, { conditions: [{ type: 'Ready', status: 'False' }] }, false, undefined],
    [undefined, { phase: 'Pending' }, false, undefined],
    [undefined, { podIP: undefined }, false, undefined],
    ['lan', {}, false, '10.1.0.1:8301'],
    ['lan', {}, true, '10.0.0.1:9301'],
    ['wan', {}, true, undefined],
    ['other', {}, false, undefined],
    ['7000', { podIP: 'fd00::1' }, false, '[fd00::1]:7000'],
  ] as const) {
    const pod = {
      metadata: { annotations: { 'consul.hashicorp.com/auto-join-port': port } },
      spec: { containers: [{}, { ports }] },
      status: { phase: 'Running', podIP: '10.1.0.1', hostIP: '10.0.0.1', ...status },
    }
    t.equal(podAddress(pod, onHost), expected, JSON.stringify([port, status, onHost]))
  }
})

void t.test('an AWS endpoint with a password is rejected, since errors name the endpoint', async t => {
  t.throws(
    () => parseLookup('provider=aws tag_key=a tag_value=b endpoint=https://u:p@h.test'),
    /without a query or a password/,
  )
})
