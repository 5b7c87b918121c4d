// Runs built test files one after the other in this process: starting Node.js, and loading tap and muster, costs more
// than most of them. Each is a test of its own, named after the file, and gives its tests to that.
// TEST_FILES: the files, as JSON: [name, built file]. Of each that ends a line of JSON goes to descriptor 3: its name, how
// many assertions passed and failed, its seconds, and those for which it kept a core busy.
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { computing } from './computing.mjs'

const files = JSON.parse(process.env.TEST_FILES)
delete process.env.TEST_FILES
// After this tap names the directory for the files of its tests, which runs beside this one must not share.
process.argv[1] = path.resolve(`run-${process.pid}`)

const { giveTestsTo, top } = await import('../../build/node_modules/tap/index.js')

for (const [name, file] of files)
  void top.test(name, async t => {
    const [begun, before] = [performance.now(), computing()]
    t.teardown(() => {
      const { pass: passed, fail: failed } = t.assertTotals
      const seconds = (performance.now() - begun) / 1000
      fs.writeSync(3, `${JSON.stringify({ name, passed, failed, seconds, computing: computing() - before })}\n`)
    })
    giveTestsTo(t)
    await import(pathToFileURL(path.resolve(file)).href)
  })
