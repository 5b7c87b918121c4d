import path from 'node:path'
import { parseArgs } from 'node:util'

const { values, positionals } = parseArgs({
  options: {
    'peer': { type: 'string' },
    'command-node': { type: 'string' },
    'write': { type: 'boolean', default: false },
  },
  allowPositionals: true,
})

/** The command line of `npm run bench`. */
export const options = {
  /** A Consul binary, or the `muster.js` of another build. */
  peer: values.peer === undefined ? undefined : path.resolve(values.peer),
  /** The Node.js that runs the commands whose start is timed. */
  commandNode: path.resolve(values['command-node'] ?? process.execPath),
  write: values.write,
  names: positionals,
}
