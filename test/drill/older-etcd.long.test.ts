import t from 'tap'
import { checkTable } from './check-rounds.js'

void t.test('no single injected failure violates an availability rule on the older etcd', t => checkTable(t, 'older'))
