import t, { type Test } from 'tap'
import { ec2Page, startCloudMock, type MockRequest } from './cloud-mock.js'
import { runLookup } from './lookups.js'

async function ec2(t: Test) {
  const mock = await startCloudMock(t)
  mock.api = ({ path, body }) => {
    if (path !== '/') return undefined
    const isSecond = new URLSearchParams(body).get('NextToken') === 'a+b='
    return [200, isSecond ? ec2Page(['10.0.0.3']) : ec2Page(['10.0.0.1', '10.0.0.2'], 'a+b=')]
  }
  const entry = `provider=aws tag_key=role tag_value="a b" endpoint=${mock.url}`
  return { mock, find: (more = '', env = {}) => runLookup(t, `${entry} ${more}`, { ...mock.env, ...env }) }
}

const signer = (request: MockRequest | undefined): readonly unknown[] => [
  /Credential=(\w+)\/\d+\/([\w-]+)\/ec2\//.exec(request?.headers.authorization ?? '')?.slice(1),
  request?.headers['x-amz-security-token'],
]

void t.test('AWS auto-join returns the primary address of each instance, from all result pages', async t => {
  const { mock, find } = await ec2(t)
  t.strictSame(await find(), ['10.0.0.1', '10.0.0.2', '10.0.0.3'])
  t.match(mock.requests.at(-1)?.body, 'Filter.1.Name=tag%3Arole&Filter.1.Value.1=a+b&Filter.2.Name=instance-state-name')
  t.strictSame(await find('addr_type=public_v4'), ['192.0.2.0', '192.0.2.1'])
  t.strictSame(await find('addr_type=public_v6'), ['fd00::0', 'fd00::1'])
})

void t.test(
  'AWS auto-join takes credentials from the retry_join string, then the environment, then the IAM role',
  async t => {
    const { mock, find } = await ec2(t)
    const env = { AWS_ACCESS_KEY_ID: 'ENV', AWS_SECRET_ACCESS_KEY: 'env-secret', AWS_SESSION_TOKEN: 'env-session' }
    await find('region=us-east-2 access_key_id=OWN secret_access_key=own-secret', env)
    t.strictSame(signer(mock.requests.at(-1)), [['OWN', 'us-east-2'], undefined])
    t.equal(mock.requests.length, 2, 'no metadata is read')
    await find('', env)
    t.strictSame(signer(mock.requests.at(-1)), [['ENV', 'eu-west-1'], 'env-session'])
    await find()
    t.strictSame(signer(mock.requests.at(-1)), [['ASIAROLE', 'eu-west-1'], 'role-session'])
    mock.role = { AccessKeyId: 'NEXT', SecretAccessKey: 'next-secret', Token: 'next-session' }
    await find()
    t.strictSame(signer(mock.requests.at(-1)), [['NEXT', 'eu-west-1'], 'next-session'])
  },
)

void t.test('cloud credential types that auto-join does not support are errors that suggest exec=', async t => {
  const { mock, find } = await ec2(t)
  for (const name of ['AWS_PROFILE', 'AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'])
    await t.rejects(find('', { [name]: 'a' }), { message: new RegExp(`${name} selects are not supported.*exec=`) })
  await t.rejects(find('', { AWS_EC2_METADATA_DISABLED: 'true' }), { message: /DISABLED.*exec=/ })
  const withFile = { ...mock.env, GOOGLE_APPLICATION_CREDENTIALS: '/a.json' }
  await t.rejects(runLookup(t, 'provider=gce tag_value=a', withFile), {
    message: /GOOGLE_APPLICATION_CREDENTIALS.*exec=/,
  })
  await t.rejects(runLookup(t, 'provider=k8s', mock.env), { message: /outside a pod.*exec=/ })
  t.strictSame(mock.requests, [])
  mock.role = undefined
  await t.rejects(find(), { message: /security-credentials\/: status 404; attach an instance role.*exec=/ })
  await t.rejects(runLookup(t, 'provider=gce tag_value=a', mock.env), {
    message: /404; attach a service account.*exec=/,
  })
})

void t.test('a bad cloud API response gives an auto-join error without credentials or request IDs', async t => {
  const { mock, find } = await ec2(t)
  const denied =
    '<Response><Errors><Error><Message>Bad: role-session</Message></Error></Errors><RequestID>1</RequestID>'
  for (const [reply, message] of [
    [[403, denied], /^provider=aws: http:\S+: status 403: Bad: <hidden>$/],
    [[200, '<html>'], /not from EC2/],
    [[200, ec2Page([])], /no addresses were found/],
    [[200, ec2Page([], 'again')], /more than 100 pages/],
    [[200, 'x'.repeat(17 * 2 ** 20)], /exceeds 16777216 bytes/],
  ] as const) {
    mock.api = ({ path }) => (path === '/' ? reply : undefined)
    await t.rejects(find(), { message })
  }
})

void t.test('auto-join does not follow a redirect from the cloud metadata service', async t => {
  const { mock, find } = await ec2(t)
  mock.api = () => [307, '', { location: `${mock.url}/elsewhere` }]
  await t.rejects(find(), { message: /status 307/ })
  await t.rejects(runLookup(t, 'provider=gce tag_value=a', mock.env), { message: /status 307/ })
  t.equal(mock.requests.length, 2)
})

void t.test('GCE auto-join returns the first interface of each running instance in the matching zones', async t => {
  const mock = await startCloudMock(t)
  const zone = (networkIP: string, status = 'RUNNING'): object => ({
    instances: [
      { status, tags: { items: ['other', 'a'] }, networkInterfaces: [{ networkIP }, { networkIP: '10.9.9.9' }] },
      {
        status,
        tags: networkIP === '10.0.0.1' ? { items: ['aa'] } : {},
        networkInterfaces: [{ networkIP: '10.8.8.8' }],
      },
    ],
  })
  mock.api = ({ path, query, headers }) => {
    if (!path.startsWith('/compute/')) return undefined
    if (headers.authorization !== 'Bearer gce-bearer' || path.includes('/foreign/'))
      return [403, { error: { message: "Required 'compute.instances.list' permission" } }]
    if (query.get('pageToken') === 'second') return [200, { items: { 'zones/europe-west1-b': zone('10.0.0.2') } }]
    const items = {
      'zones/us-west1-a': zone('10.0.0.1'),
      'zones/us-west1-b': zone('10.0.0.3', 'TERMINATED'),
      'zones/us-west1-c': { warning: { code: 'NO_RESULTS_ON_PAGE' } },
    }
    return [200, { items, nextPageToken: 'second' }]
  }
  const find = (keys: string) => runLookup(t, `provider=gce ${keys}`, mock.env)
  const sent = (): readonly unknown[] => [mock.requests.at(-1)?.path, mock.requests.at(-1)?.query.get('filter')]
  t.strictSame(await find('tag_value=a'), ['10.0.0.1', '10.0.0.2'])
  t.strictSame(sent(), ['/compute/v1/projects/own-project/aggregated/instances', null])
  t.strictSame(await find('tag_value=a label_key=b label_value=c project_name=p zone_pattern=us-.*'), ['10.0.0.1'])
  t.strictSame(sent(), ['/compute/v1/projects/p/aggregated/instances', '(labels.b="c")'])
  t.strictSame(await find('label_key=b label_value=c zone_pattern=us-.*'), ['10.0.0.1', '10.8.8.8'])
  await t.rejects(find('tag_value=a zone_pattern=west1'), { message: /no addresses/ }, 'the whole name must match')
  await t.rejects(find('tag_value=a project_name=foreign'), { message: /403: Required 'compute.instances.list'/ })
})

void t.test('an error from GCE does not repeat the access token', async t => {
  const mock = await startCloudMock(t)
  mock.api = ({ path }) => (path.startsWith('/compute/') ? [403, { error: { message: 'Bad: gce-bearer' } }] : undefined)
  await t.rejects(runLookup(t, 'provider=gce tag_value=a', mock.env), { message: /Bad: <hidden>/ })
})
