// Runs on Windows and macOS too.
import path from 'node:path'
import t from 'tap'
import { platform } from '../../../src/lib/platform/index.js'
import { smokeTests } from './smoke.js'

await smokeTests(t, { name: platform.name, node: process.execPath, program: path.resolve('dist/muster.js') })
