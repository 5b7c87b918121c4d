import t from 'tap'
import { isSecretDataFile } from '../../src/compat/published-data-files.js'
import { unmarkedAgentTokens } from '../../src/compat/unmarked-agent-tokens.js'

void t.test("the data files that hold secrets are distinguished from a user's own", async t => {
  const secret = [
    'acl-tokens.json',
    'cluster-key',
    'probe-key',
    'dns-views.jsonl',
    'serf/local.keyring',
    'store/data.mdb',
    'etcd/member.pem',
    'config/last-good',
    'config/last-good-templates',
    'registered/journal',
    'checks/state/journal',
  ]
  t.strictSame([...secret, '', 'values/a', 'values/cluster-key', 'cluster-key.txt'].filter(isSecretDataFile), secret)
})

void t.test('an unmarked agent token counts only with its DNS token, and in a single datacenter', async t => {
  const token = (Description: string, second: number) => ({ Description, CreateTime: new Date(second * 1000).toJSON() })
  const dns = token('DNS of n1', 1)
  const agent = token('agent n1', 0)
  const handMade = token('agent n1', 60)
  const found = (...datacenters: readonly string[]) =>
    unmarkedAgentTokens([dns, agent, handMade, token('agent n2', 0)], 'n1', () => Promise.resolve(datacenters))
  t.strictSame(await found('dc1'), { agent: [agent], config_file_service_registration: [], dns: [dns] })
  t.strictSame(await found('dc1', 'dc2'), { agent: [], config_file_service_registration: [], dns: [] })
})
