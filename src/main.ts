import { dispatch } from './cli/dispatch.js'
import { processIo } from './cli/output/io.js'

// A closed pipe (`muster monitor | head`) is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  process.exit(error.code === 'EPIPE' ? 0 : 1)
})

void dispatch(process.argv.slice(2), processIo()).then(code => {
  process.exitCode = code
})
