import t from 'tap'
import { checkTable } from './check-rounds.js'

void t.test('no single injected failure violates an availability rule on the newer etcd', t => checkTable(t, 'newer'))
