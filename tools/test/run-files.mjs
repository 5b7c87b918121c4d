// Runs the test files in TEST_FILES one after the other, in this process. A comment marks the start of each file.
import t from 'tap'

const files = JSON.parse(process.env.TEST_FILES)
// No test starts until all files are loaded: tap ends a root test that has a teardown as soon as it is idle.
let onLoaded
if (files.length > 1) t.before(() => new Promise(resolve => (onLoaded = resolve)))
for (const file of files) {
  t.comment(`file: ${file}`)
  await import(`../../build/${file.replace(/\.ts$/, '.js')}`).catch(error => {
    void t.test('loading the file', () => Promise.reject(error))
  })
}
onLoaded?.()
