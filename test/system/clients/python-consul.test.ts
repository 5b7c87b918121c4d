import t from 'tap'
import { pythonConsul } from './cases/python-consul.js'
import { singleServer } from './target.js'

void t.test('python3-consul can use the HTTP API of a single server', t => pythonConsul(t, singleServer))
