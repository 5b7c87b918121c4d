import fs from 'node:fs'
import t from 'tap'
import { until } from '../../support/until.js'
import { allAddresses, bootFleet, key, lookup, management } from './ansible-fleet.js'
import { packageFile } from './packages.js'

t.test('the Ansible playbook in the documentation installs a whole cluster in one run', async t => {
  const { s1, client, processIds } = await bootFleet(
    t,
    packageFile(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`),
  )
  const [, playbook = ''] =
    /^```yaml\n(.*?)^```/ms.exec(fs.readFileSync('docs/kubernetes-and-ansible.md', 'utf8')) ?? []
  const vault = { vault_key: key, vault_management_token: management }
  s1.write('/root/play.yml', playbook.replace('muster_VERSION_amd64.deb', 'current.deb'))
  s1.write('/root/group_vars/all.json', JSON.stringify(vault))
  s1.write('/root/hosts', '[servers]\n10.0.0.[1:3]\n[clients]\n10.0.0.4\n')
  const play = (flags = '') =>
    s1.get(`cd && LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ansible-playbook -i hosts --become-method=su ${flags} play.yml`)
  await play()
  await until('the client resolves all instances', async () => (await lookup(client, 'web')) === allAddresses)
  await until('a server saves a snapshot', () => s1.get('ls /var/backups/muster/*.snap'))
  t.notMatch(await client.get('cat /etc/muster/00-agent.json5'), 'snapshots')
  t.equal((await client.sh(`grep -rlF -e ${management} -e ${key} /etc /root /tmp /var/lib /var/log`)).out, '')

  await t.test('muster_revision is written last, once, and without a restart', async t => {
    t.notMatch(await client.get('ls /etc/muster'), 'REVISION')
    const before = await processIds()
    // A commit ID can look like a number.
    const revision = '0123e45'
    t.match(await play(`-e muster_revision=${revision}`), /Write the revision.*\n(changed: .*\n){4}\nPLAY RECAP/)
    const status = await s1.get(`. /var/lib/muster-ansible/env && muster status -revision=${revision} -wait=2m`)
    t.match(status, `4 of 4 agents run ${revision}`)
    t.match(await play(`-e muster_revision=${revision} --limit=10.0.0.1`), ' changed=0 ')
    t.strictSame(await processIds(), before)
  })
})
