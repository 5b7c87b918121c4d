import t from 'tap'
import { recipes } from './cases/recipes.js'
import { singleServer } from './target.js'

void t.test('session-based locks and semaphores limit their holders on a single server', t => recipes(t, singleServer))
