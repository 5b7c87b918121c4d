#!/usr/bin/env node
// Builds muster: schemas -> src/generated, then src -> dist (one bundle with chunks a command can load on its own).
//   node tools/build.mjs              dist/
//   node tools/build.mjs --tests      dist/, and in build/ the benchmarks and the programs among the tests
//   node tools/build.mjs --generate   src/generated only
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundleProgram, bundleTests } from './bundle.mjs'
import { generate } from './generate.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

await generate()
if (!process.argv.includes('--generate')) await bundleProgram()
if (process.argv.includes('--tests'))
  await bundleTests(
    ['test', 'bench']
      .flatMap(folder => fs.readdirSync(folder, { recursive: true }).map(name => path.join(folder, String(name))))
      .filter(name => /(?<!\.d|\.test)\.ts$/.test(name) && !name.startsWith(path.join('test', 'fixtures'))),
  )
