#!/usr/bin/env node
// Runs all static checks, in two parallel halves: generated files, formatting, types, style, import rules and unused
// code. Oxlint applies the rules that need types, in a twentieth of the time that ESLint takes for them.
//   node tools/lint.mjs
import { spawn, spawnSync } from 'node:child_process'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

/** The native compiler checks types five times faster. ESLint's parser needs the JavaScript compiler. */
const nativeCompiler = path.join(
  path.dirname(fileURLToPath(import.meta.resolve('typescript-7/package.json'))),
  'bin/tsc',
)

// Extends PATH as `npm run` does, so that this script also runs directly.
const env = { ...process.env, PATH: `${path.resolve('node_modules/.bin')}:${process.env.PATH}` }

const generated = spawnSync(process.execPath, ['tools/build.mjs', '--generate'], { stdio: 'inherit' })
if (generated.status !== 0) process.exit(1)

const results = await Promise.all([
  runSequentially([
    ['eslint', 'src', 'client', 'test', 'bench', 'tools', 'site', '*.js'],
    ['oxlint', '--type-aware', 'src', 'client', 'test', 'bench'],
    [process.execPath, nativeCompiler, '--noEmit'],
    [process.execPath, nativeCompiler, '--noEmit', '-p', 'src/ui'],
  ]),
  runSequentially([['oxfmt', '--check'], ['depcruise', '--config', '.dependency-cruiser.cjs', 'src'], ['knip']]),
])
process.exitCode = results.flat().every(Boolean) ? 0 : 1

/** Runs commands sequentially, continuing after failures. Resolves with whether they succeeded. */
async function runSequentially(commands) {
  const outcomes = []
  for (const command of commands) outcomes.push(await succeeds(command))
  return outcomes
}

/** Prints a command's output after it exits, so that the output of parallel commands does not interleave. */
function succeeds([program, ...args]) {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], env })
    const output = []
    for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => output.push(chunk))
    child.once('error', reject)
    child.once('close', code => {
      process.stdout.write(Buffer.concat(output))
      if (code !== 0) console.log(`${path.basename(program)} ${args.join(' ')}: exit code ${code}`)
      resolve(code === 0)
    })
  })
}
