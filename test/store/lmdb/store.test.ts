import { join } from 'node:path'
import t from 'tap'
import { openLmdbStore } from '../../../src/store/index.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { storeSuite } from '../suite.js'

const directories = temporaryDirectory(t)

let opened = 0
storeSuite('lmdb', () => openLmdbStore({ directory: join(directories, `store.${opened++}`) }))
