import t from 'tap'
import { npmConsul } from './cases/npm-consul.js'
import { singleServer } from './target.js'

void t.test('the npm package consul can use the HTTP API of a single server', t => npmConsul(t, singleServer))
