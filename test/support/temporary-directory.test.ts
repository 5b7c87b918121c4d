import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { temporaryDirectory } from './temporary-directory.js'

t.test('a directory is removed after the teardown of an agent that started later', async t => {
  let directory = ''
  let content = ''
  await t.test('a test with a directory', async t => {
    directory = temporaryDirectory(t, { conf: { 'web.json': '{}' } })
    t.teardown(() => {
      content = fs.readFileSync(path.join(directory, 'conf', 'web.json'), 'utf8')
    })
    t.strictSame(fs.readdirSync(directory), ['conf'])
  })
  t.equal(content, '{}')
  t.notOk(fs.existsSync(directory))
})

t.test('a failed removal lets the other teardowns run, and is repeated at exit', async t => {
  const listeners = process.listeners('exit')
  let directory = ''
  let stopped = false
  await t.test('a test with a busy directory', async t => {
    t.teardown(() => {
      stopped = true
    })
    t.capture(fs, 'rmSync', () => {
      throw new Error('ENOTEMPTY: directory not empty')
    })
    directory = temporaryDirectory(t)
    t.strictSame(fs.readdirSync(directory), [])
  })
  t.ok(stopped)
  t.ok(fs.existsSync(directory))
  for (const listener of process.listeners('exit')) if (!listeners.includes(listener)) listener(0)
  t.notOk(fs.existsSync(directory))
})
