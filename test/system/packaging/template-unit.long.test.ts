import assert from 'node:assert'
import fs from 'node:fs'
import t from 'tap'
import { until } from '../../support/until.js'
import { bootMachines } from './machine.js'
import { packageFile } from './packages.js'

/** The block in the comment of an example template. */
const declarationOf = (name: string): string =>
  /^template \{$[^]*?^\}$/m.exec(fs.readFileSync(`conf.example/templates/${name}.ctmpl`, 'utf8'))?.[0] ?? ''

t.test('the muster-template@ systemd units render templates and reload system services', async t => {
  const machine = (await bootMachines(t, ['lb']))[0] ?? assert.fail()
  const prints = (script: string, expected: RegExp) =>
    until(`${script} prints ${expected.source}`, async () => {
      const { out, err } = await machine.sh(script)
      if (!expected.test(out + err)) throw new Error(out + err)
      return true
    })
  machine.copy(packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`), '/root/muster.deb')
  machine.write('/etc/dnsmasq.d/hosts.conf', 'addn-hosts=/etc/hosts.muster\n')
  machine.write('/srv/index.html', 'hello from shop')
  await machine.get('apt-get install -y /root/muster.deb nginx haproxy dnsmasq && muster ready -wait=60s')
  await machine.get('systemd-run python3 -m http.server -d /srv 8080 && muster kv put haproxy/bind :81')

  await t.test("muster doctor suggests the muster-template@ unit if systemd's sandbox blocks a template", async t => {
    const templates = [
      { contents: 'a', destination: '/etc/haproxy/haproxy.cfg' },
      { contents: 'b', destination: '/var/lib/muster/b', command: 'systemctl reload haproxy' },
    ]
    machine.write('/etc/muster/templates.json', JSON.stringify({ templates }))
    t.ok(await prints('muster doctor', /EROFS.*systemd runs muster\.service.*muster-template@\.service/))
    t.ok(await prints('muster doctor', /the command .*without privileges.*muster-template@\.service/))
    await machine.get('rm /etc/muster/templates.json')
    await until('the delayed removal of the templates has applied', () => machine.get('muster doctor'))
  })

  await t.test('the example templates configure HAProxy, nginx, dnsmasq and Prometheus for a new service', async t => {
    for (const name of ['haproxy', 'nginx', 'hosts', 'prometheus']) {
      machine.write(`/etc/muster-template/${name}.hcl`, declarationOf(name))
      await machine.get(`cp /usr/share/muster/templates/${name}.ctmpl /etc/muster-template`)
      await machine.get(`systemctl enable --now muster-template@${name}`)
    }
    machine.write('/etc/muster/shop.json', '{service: {name: "shop", port: 8080, tags: ["lb", "metrics"]}}')
    for (const port of [80, 81]) t.ok(await prints(`curl -s -H 'Host: shop' 127.0.0.1:${port}`, /hello from shop/))
    t.ok(await prints('dig +short @127.0.0.1 shop.service.consul', /^127\.0\.0\.1$/m))
    t.ok(await prints('cat /etc/prometheus/targets/muster.json', /127\.0\.0\.1:8080/))
    const doctor = await machine.sh('muster doctor')
    t.equal(doctor.code, 0, doctor.out)
  })

  await t.test('systemctl and muster doctor report a failed HAProxy template, while HAProxy still serves', async t => {
    await machine.get('muster kv put haproxy/bind nonsense')
    t.ok(await prints('systemctl status muster-template@haproxy', /Status: "Problems: template-failed/))
    t.match(await machine.sh('muster doctor'), {
      code: 1,
      out: 'muster-template@haproxy.service reports template-failed',
    })
    t.match(await machine.get("curl -s -H 'Host: shop' 127.0.0.1:81"), 'hello from shop')
    await machine.get('muster kv put haproxy/bind :81')
    t.ok(await prints('systemctl status muster-template@haproxy', /Status: "No problems/))

    machine.write('/etc/muster-template/typo.hcl', 'template { sauce = "x" }')
    t.not((await machine.sh('systemctl start muster-template@typo')).code, 0, 'an invalid file fails the start')
    t.match(await machine.sh('muster doctor'), { code: 1, out: 'muster-template@typo.service is not running' })
  })

  await t.test('removing the package stops the muster-template@ units and retains the rendered files', async t => {
    await machine.get('apt-get remove -y muster')
    t.equal((await machine.sh('pgrep -f lib/muster/nod[e]')).out, '')
    t.match(await machine.get('cat /etc/haproxy/haproxy.cfg'), 'backend service_shop')
  })

  await t.test('muster doctor reports the enabled units that are stopped after a reinstallation', async t => {
    await machine.get('apt-get install -y /root/muster.deb')
    t.match(await machine.sh('muster doctor'), { code: 1, out: 'muster-template@nginx.service is enabled but stopped' })
  })
})
