import t from 'tap'
import { addPolicy, addRole } from '../../acl/store/requests.js'
import { ids, startWorld } from '../../http/access/world.js'
import { commandLine } from '../../support/command-line.js'

for (const flags of [['-node=n1', '-replace'], [], ['-all-services']])
  void t.test(`acl agent-tokens ${flags.join(' ')} retains what was added to the previous tokens`, async t => {
    const { port, catalog } = await startWorld(t)
    const acl = (...args: string[]) => commandLine(['acl', ...args], { port, env: { MUSTER_HTTP_TOKEN: ids.manager } })
    const tokens = () => catalog.tokens.ofNode('n1').toSorted((a, b) => a.description.localeCompare(b.description))
    const links = () =>
      tokens().map(({ policies, roles, nodeIdentities, templatedPolicies }) =>
        [
          ...policies.map(id => catalog.policies.get(id)?.name),
          ...roles.map(id => catalog.roles.get(id)?.name),
          ...nodeIdentities.map(({ node }) => node),
          ...templatedPolicies.map(({ template }) => template),
        ].join(' '),
      )
    await addPolicy(catalog, 'read-n2')
    await addRole(catalog, 'readers')
    t.match(await acl('agent-tokens', '-node=n1'), { code: 0, err: /^$/ })
    const [agent = '', , files = ''] = tokens().map(({ accessor }) => accessor)
    await acl('token', 'update', `-id=${agent}`, '-append-role-name=readers')
    await acl('token', 'update', `-id=${files}`, '-append-policy-name=read-n2')
    const clone = await acl('token', 'clone', `-id=${agent}`, '-format=json')
    const { AccessorID } = JSON.parse(clone.out) as { AccessorID: string }
    await acl('token', 'update', `-id=${AccessorID}`, '-append-policy-name=global-management')

    const { code, out, err } = await acl('agent-tokens', ...flags)
    t.equal(code, 0)
    t.strictSame(links(), ['readers n1', 'builtin/dns', 'config-file-services read-n2'], 'nothing of the clone')
    t.strictSame((flags.includes('-replace') ? err : out).match(/The new .*/g), [
      'The new agent token retains what was added to the previous one: role readers',
      'The new config_file_service_registration token retains what was added to the previous one: policy read-n2',
    ])
  })
