import t from 'tap'
import { checkTable } from './check-rounds.js'

void t.test('no single fault breaks a rule on the newer etcd', t => checkTable(t, 'newer'))
