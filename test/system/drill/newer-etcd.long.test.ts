import t from 'tap'
import { checkTable } from './check-rounds.js'

void t.test(
  'the cluster meets its availability guarantees under each single injected failure, on the newer etcd version',
  t => checkTable(t, 'newer'),
)
