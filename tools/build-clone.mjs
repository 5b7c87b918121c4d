import { spawnSync } from 'node:child_process'
import fs from 'node:fs'

/** Builds dist/ in the current directory, and first installs the build tools if they are missing. Exits on failure. */
export function buildClone() {
  // The options override those that an enclosing `npm install -g --omit=dev` or `npm pack --dry-run` passes down.
  const local = ['--global=false', '--location=project', '--prefix=.', '--include=dev', '--dry-run=false']
  if (!fs.existsSync('node_modules/rolldown')) run(...npm(['ci', '--ignore-scripts', ...local]))
  run(process.execPath, ['tools/build.mjs'])
}

/** On Windows, npm is a batch file, which only the shell can start. */
const npm = args => (process.platform === 'win32' ? [process.env.ComSpec, ['/d', '/c', 'npm', ...args]] : ['npm', args])

/** Runs a program; its output goes to stderr, as `npm pack` prints the file's name to stdout. */
function run(program, args) {
  const { status, error } = spawnSync(program, args, { stdio: ['ignore', 2, 2] })
  if (status !== 0) {
    console.error(`${program} ${args.join(' ')} failed${error ? `: ${error.message}` : ` with exit code ${status}`}`)
    process.exit(1)
  }
}
