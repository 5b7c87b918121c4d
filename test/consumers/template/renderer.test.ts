import t from 'tap'
import { templateFailure } from '../../../src/consumers/template/renderer.js'
import { TemplateError } from '../../../src/lib/go-template/index.js'

void t.test('a template error names a range element only in the text that requires permission', async t => {
  const error = new TemplateError('failed')
  error.iterations = [{ position: 1, key: 'private-key', element: '' }]
  const { text, redacted } = templateFailure(error, [{ resource: 'key', name: 'a' }]).message
  t.match(text, 'private-key')
  t.notMatch(redacted, 'private-key')
  t.notMatch(JSON.stringify(templateFailure(error)), 'private-key', 'without reads, nothing could guard the name')
})
