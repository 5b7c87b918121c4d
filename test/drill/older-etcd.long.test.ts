import t from 'tap'
import { checkTable } from './check-rounds.js'

void t.test('no single fault breaks a rule on the older etcd', t => checkTable(t, 'older'))
