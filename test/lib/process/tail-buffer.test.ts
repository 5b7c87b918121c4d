import t from 'tap'
import { TailBuffer } from '../../../src/lib/process/tail-buffer.js'
import { firstBytes } from '../../../src/lib/http/first-bytes.js'
import fc from '../../support/fast-check.js'

void t.test('TailBuffer retains exactly the last bytes, however the input is chunked', t => {
  fc.assert(
    fc.property(
      fc.array(fc.string({ unit: 'binary-ascii', maxLength: 40 }), { maxLength: 200 }),
      fc.integer({ min: 1, max: 100 }),
      (pieces, limit) => {
        const tail = new TailBuffer(limit)
        for (const piece of pieces) tail.push(Buffer.from(piece))
        const all = pieces.join('')
        return tail.text() === all.slice(-limit) && tail.total === all.length
      },
    ),
  )
  t.end()
})

void t.test('captured process output starts with a "Captured N of M bytes" header only if truncated', t => {
  const tail = new TailBuffer(5)
  tail.push(Buffer.from('12345'))
  t.equal(tail.markedText(), '12345')
  tail.push(Buffer.from('6'))
  t.equal(tail.markedText(), 'Captured 5 of 6 bytes\n...\n23456')
  t.end()
})

void t.test('truncating captured output drops a multi-byte character instead of splitting it', t => {
  const tail = new TailBuffer(3)
  tail.push(Buffer.from('aé日'))
  t.equal(tail.text(), '日')
  const other = new TailBuffer(4)
  other.push(Buffer.from('é日日'))
  t.equal(other.text(), '日')
  t.equal(firstBytes('aé', 2), 'a ... (captured 2 of 3 bytes)')
  t.equal(firstBytes('aé', 3), 'aé')
  t.end()
})
