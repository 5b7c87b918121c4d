import t from 'tap'
import { recipes } from './cases/recipes.js'
import { singleServer } from './target.js'

void t.test('leader election and semaphore recipes work against a single server', t => recipes(t, singleServer))
