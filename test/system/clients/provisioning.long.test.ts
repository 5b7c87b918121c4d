// @requires python3-consul
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { consulVersionNames, consulVersions, type ConsulVersion } from '../../../src/consul-version.js'
import { signingKey } from '../../acl/auth/signing.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { folderWith } from '../../support/conda.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { address, call, management, securedClient } from './secured-client.js'

// Tools that compare their declared resources with what the API returns. They contact nothing but the agent.

const fixture = (name: string): string => path.resolve('test/system/clients/fixtures', name)
const key = signingKey('ES256').pem
/** Names of identities; unsorted where the version retains their order. */
const namesFor = (consul: ConsulVersion) => (consul.retainsIdentityOrder ? ['web', 'db'] : ['db', 'web'])
const timeout = 300_000

const ansible = await folderWith('ansible', ['ansible-playbook'], ['ansible'])
async function ansibleCase(t: Test, agent: ClusterAgent, consul: ConsulVersion): Promise<void> {
  const env = { ANSIBLE_HOME: temporaryDirectory(t), ANSIBLE_NOCOLOR: '1', LC_ALL: 'C.UTF-8' }
  /** Runs the playbook and checks how many tasks report a change. */
  const play = async (title: string, edition: number, state: string, changed: number): Promise<void> => {
    const ofVersion = { names: namesFor(consul), variable: consul.nameVariable }
    const variables = { agent: agent.address, token: management, key, ...ofVersion, edition, state }
    // consul_kv needs the Python client, which Debian has and conda-forge lacks.
    const python = 'ansible_python_interpreter=/usr/bin/python3'
    const args = ['-e', JSON.stringify(variables), '-e', python, fixture('playbook.yml')]
    const { code, out, err } = await run(`${ansible}/ansible-playbook`, args, { env, timeout })
    t.strictSame([code, Number(/ changed=(\d+)/.exec(out)?.[1])], [0, changed], title, { output: out + err })
  }
  await play('the first run creates the objects', 1, 'present', 8)
  await play('the second run changes nothing', 1, 'present', 0)
  await play('other values update every object', 2, 'present', 8)
  await play('the run after that changes nothing', 2, 'present', 0)
  t.match(await call(agent, '/v1/agent/checks'), { beat: { Notes: 'edition 2', ServiceTags: ['edition-2'] } })
  await play('the last run deletes the objects', 2, 'absent', 6)
}

/** Where the provider's package installs it, in the layout of a mirror. */
const mirror = '../plugins'
/** Returns the path of Terraform or OpenTofu, installed together with the provider. */
async function withProvider(name: string, program: string): Promise<string | undefined> {
  const provider = `${mirror}/registry.terraform.io/hashicorp/consul`
  const folder = await folderWith(name, [program, provider], [name, 'terraform-provider-consul'])
  return folder && path.join(folder, program)
}
const programs = {
  Terraform: await withProvider('terraform', 'terraform'),
  OpenTofu: await withProvider('opentofu', 'tofu'),
}
async function terraformCase(t: Test, program: string, agent: ClusterAgent, consul: ConsulVersion): Promise<void> {
  const cwd = temporaryDirectory(t)
  fs.copyFileSync(fixture('main.tf'), path.join(cwd, 'main.tf'))
  const env = {
    HOME: cwd,
    CHECKPOINT_DISABLE: '1',
    CONSUL_HTTP_ADDR: address(agent),
    CONSUL_HTTP_TOKEN: management,
    TF_VAR_key: key,
    TF_VAR_names: JSON.stringify(namesFor(consul)),
  }
  const command = async (line: string, edition: string, expected: RegExp): Promise<void> => {
    const args = [...line.split(' '), '-no-color', '-input=false']
    const { code, out, err } = await run(program, args, {
      cwd,
      env: { ...env, TF_VAR_edition: edition },
      timeout,
    })
    t.ok(code === 0 && expected.test(out), line, { output: out + err })
  }
  // With -plugin-dir, it uses no registry.
  await command(`init -plugin-dir=${path.dirname(program)}/${mirror}`, '1', /successfully initialized/)
  await command('apply -auto-approve', '1', /14 added, 0 changed[^]*seen = "c1 dc1 5432"/)
  await command('plan -detailed-exitcode', '1', /No changes/)
  await command('apply -auto-approve', '2', /Apply complete/)
  await command('plan -detailed-exitcode', '2', /No changes/)
  await command('destroy -auto-approve', '2', /14 destroyed/)
  await until('the services are gone', async () => Object.keys(await call(agent, '/v1/catalog/services')).length === 1)
  for (const list of ['kv/?keys', 'query', 'acl/roles', 'acl/auth-methods'])
    t.strictSame(await call(agent, `/v1/${list}`), [], list)
}

for (const version of consulVersionNames)
  void t.test(`Terraform, OpenTofu and Ansible manage resources idempotently, consul_version ${version}`, async t => {
    const agent = await securedClient(t, version)
    for (const [name, program] of Object.entries(programs))
      await t.test(`${name} manages Consul resources without plan drift`, { skip: program === undefined }, t =>
        terraformCase(t, program ?? '', agent, consulVersions[version]),
      )
    await t.test("a second run of Ansible's Consul modules changes nothing", { skip: ansible === undefined }, t =>
      ansibleCase(t, agent, consulVersions[version]),
    )
  })
