// @requires own-network
import t from 'tap'
import { search } from './search.js'

void t.test('an agent matches its model in a fixed sample of combinations', t => search(t, 1, 700))
