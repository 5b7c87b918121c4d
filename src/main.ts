import { dispatch } from './cli/dispatch.js'
import { processIo } from './cli/output/io.js'

const io = processIo()

// A closed pipe is not an error. The command goes on without its output, so that `muster kv import | head` imports all.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return
    if (stream === process.stdout) io.err(`Error: the output is incomplete: ${error.message}\n`)
    process.exit(1)
  })

void dispatch(process.argv.slice(2), io).then(code => {
  if (code === 1 && io.cwd === '.')
    io.err('note: the working directory has been deleted; change to another one or use absolute paths\n')
  process.exitCode = code
})
