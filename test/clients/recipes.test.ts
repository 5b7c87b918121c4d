import t from 'tap'
import { recipes } from './cases/recipes.js'
import { alone } from './target.js'

void t.test('leader election and semaphore recipes work against a single server', t => recipes(t, alone))
