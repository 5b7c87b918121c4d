#!/usr/bin/env node
// Runs tests with V8 coverage and reports which lines of src/ they executed, including in agents that they started.
// There is no threshold, and `npm test` does not collect coverage. Prints a table, writes coverage/index.html and exits
// with the exit code of the tests.
//   npm run coverage                             the tests of `npm test`
//   npm run coverage -- test                     all but the long tests
//   npm run coverage -- test/dns/names.test.ts   only these files
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { readOptionsOrExit } from './test/options.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))
readOptionsOrExit()
// Not under build/, which the build empties.
const measured = fs.mkdtempSync('.coverage-')
process.once('exit', () => {
  fs.rmSync(measured, { recursive: true, force: true })
})
fs.rmSync('coverage', { recursive: true, force: true })
const tests = spawnSync(process.execPath, ['tools/test.mjs', ...process.argv.slice(2)], {
  stdio: 'inherit',
  env: { ...process.env, NODE_V8_COVERAGE: path.resolve(measured) },
})
const report = spawnSync(
  'node_modules/.bin/c8',
  [
    'report',
    '--temp-directory',
    measured,
    '--reports-dir',
    'coverage',
    // The tests run compiled files, so apply the exclusions to the source-mapped paths.
    '--exclude-after-remap',
    '--include',
    'src/**',
    '--exclude',
    'src/generated/**',
    '--reporter',
    'text',
    '--reporter',
    'html',
  ],
  { stdio: 'inherit' },
)
process.exitCode = tests.status !== 0 ? (tests.status ?? 1) : (report.status ?? 1)
