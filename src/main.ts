import { dispatch } from './cli/dispatch.js'
import { processIo } from './cli/output/io.js'

// A closed pipe (`muster monitor | head`) is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  process.exit(error.code === 'EPIPE' ? 0 : 1)
})

const io = processIo()
void dispatch(process.argv.slice(2), io).then(code => {
  if (code === 1 && io.cwd === '.')
    io.err('note: the working directory has been deleted; change to another one or use absolute paths\n')
  process.exitCode = code
})
