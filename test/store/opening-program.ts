// Opens the store of a directory, and prints how that went: opening one may end the whole process.
import { MusterError } from '../../src/lib/errors.js'
import { openLmdbStore } from '../../src/store/index.js'

const [directory = ''] = process.argv.slice(2)
try {
  await openLmdbStore({ directory })
  console.log('opened')
} catch (error) {
  if (!(error instanceof MusterError)) throw error
  console.log(error.code, error.message, error.hint)
}
