// Opens the store of a directory, and prints the result. It is a separate process, since opening can crash.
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
