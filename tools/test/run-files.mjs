// Runs the test files in TEST_FILES one after the other, in this process. A comment marks the start of each file.
import { once } from 'node:events'
import t from 'tap'

for (const file of JSON.parse(process.env.TEST_FILES)) {
  // An error outside of any test ends the root test.
  if (t.ended) break
  t.comment(`file: ${file}`)
  await import(`../../build/${file.replace(/\.ts$/, '.js')}`)
  if (!t.idle) await once(t, 'idle')
}
