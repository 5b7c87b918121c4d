import t from 'tap'
import { pythonConsul } from './cases/python-consul.js'
import { singleServer } from './target.js'

void t.test('python3-consul works against a single server', t => pythonConsul(t, singleServer))
