import t from 'tap'
import { isSecretDataFile } from '../../../src/config/private/secret-data-files.js'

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
