import t from 'tap'
import { proxyVariables, WebProxies } from '../../../src/lib/http/proxy-variables.js'
import { target } from '../../../src/lib/http/redirect.js'
import { SecretValues } from '../../../src/lib/text/secret-values.js'

const proxyFor = (env: Record<string, string>, url: string) =>
  new WebProxies(env, new SecretValues()).proxyFor(target(url))

void t.test('each scheme has its own variable, and upper case wins unless it is empty', async t => {
  const env = { HTTP_PROXY: 'a:1', http_proxy: 'b:2', HTTPS_PROXY: '', https_proxy: 'https://[fd00::1]/' }
  t.strictSame(proxyVariables(env), ['HTTP_PROXY', 'https_proxy'])
  t.strictSame(proxyFor(env, 'http://x.test'), { host: 'a', port: 1, usesTls: false, headers: {} })
  t.hasStrict(proxyFor(env, 'https://x.test'), { host: 'fd00::1', port: 443, usesTls: true })
  t.equal(proxyFor({ HTTP_PROXY: 'a:1' }, 'https://x.test'), undefined)
  t.strictSame(proxyVariables({ NO_PROXY: '*', HTTP_PROXY: '' }), [])
})

void t.test('NO_PROXY, loopback and metadata addresses bypass the proxy', async t => {
  for (const [no_proxy, direct, proxied] of [
    ['', 'localhost a.LOCALHOST. 127.1.2.3 [::1] [::ffff:127.0.0.1] 0.0.0.0 [::]', 'x.test 10.0.0.1 [fd00::1]'],
    ['', '169.254.169.254 [fe80::1%25eth0] [fd00:ec2::254] metadata.google.internal', 'metadata.test'],
    ['x,*', 'x.test 10.0.0.1', ''],
    [' A.test , bücher.test', 'a.test b.A.test:81 bücher.test', 'ba.test test'],
    ['.a.test,*.b.test', 'x.a.test x.b.test', 'a.test b.test'],
    ['a.test:80,10.0.0.1:81,[fd00::1]:82', 'a.test 10.0.0.1:81 [fd00::1]:82', 'a.test:81 10.0.0.1 [fd00::1]'],
    ['10.0.0.1,fd00:0::1', '10.0.0.1:81 [fd00::1]', '10.0.0.10 [fd00::2]'],
    ['10.1.2.3/8,fd00::/64', '10.9.9.9 [fd00::9]', '11.0.0.1 [fd01::9] x.test'],
    ['10.0.0.0/99,,:80,.,a/8', '', '10.0.0.0 x.test x.test.'],
  ] as const)
    for (const host of `${direct} ${proxied}`.trim().split(' ')) {
      const proxy = proxyFor({ HTTP_PROXY: 'a:1', no_proxy }, `http://${host}/`)
      t.equal(proxy === undefined, direct.split(' ').includes(host), `${host} with "${no_proxy}"`)
    }
})

void t.test('an unusable variable fails the requests that need it, and is not quoted', async t => {
  for (const HTTP_PROXY of ['socks5://u:hunter2@a:1', 'http://u:12/hunter2@a', 'u:hunter2@a:port']) {
    t.throws(() => proxyFor({ HTTP_PROXY }, 'http://x.test'), /^HTTP_PROXY is not an http or https URL(?!.*hunter2)/)
    t.equal(proxyFor({ HTTP_PROXY }, 'http://localhost'), undefined)
  }
})

void t.test("a proxy's password, or its user if it has none, is a secret in both its forms", async t => {
  for (const [credentials, secret] of [
    ['me:hunter2-hunter2', 'hunter2-hunter2'],
    ['a-token-as-the-user:', 'a-token-as-the-user'],
  ] as const) {
    const secrets = new SecretValues()
    const proxy = new WebProxies({ HTTP_PROXY: `http://${credentials}@a:1` }, secrets).proxyFor(target('http://x.test'))
    t.equal(secrets.mask(`${secret}, ${proxy?.headers['proxy-authorization'] ?? ''}`), '<hidden>, Basic <hidden>')
  }
})
