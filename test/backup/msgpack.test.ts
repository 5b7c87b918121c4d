import t from 'tap'
import { readValue, valueEnd } from '../../src/backup/msgpack.js'
import fc from '../support/fast-check.js'
import { packMessage } from '../support/msgpack.js'

const noBytes: ReadonlySet<string> = new Set()

/** Values that compare strictly equal after a round trip: no NaN, no -0 and no null-prototype objects. */
const { data } = fc.letrec(tie => ({
  data: fc.oneof(
    { depthSize: 'small' },
    fc.constant(null),
    fc.boolean(),
    fc.integer(),
    fc.maxSafeInteger(),
    fc.double({ noNaN: true }).filter(value => !Object.is(value, -0)),
    fc.string({ unit: 'grapheme' }),
    fc.array(tie('data'), { maxLength: 20 }),
    fc.dictionary(fc.string(), tie('data'), { noNullPrototype: true }),
  ),
}))

void t.test('MessagePack values round-trip, and their encoded length is found without decoding them', t => {
  fc.assert(
    fc.property(data, fc.uint8Array(), (value, after) => {
      const packed = packMessage(value)
      t.strictSame(readValue(packed, noBytes), value)
      t.equal(valueEnd(Buffer.concat([packed, after]), 0), packed.length)
      for (let length = 0; length < packed.length; length += 1 + (packed.length >> 4)) {
        const part = packed.subarray(0, length)
        t.equal(valueEnd(part, 0), undefined)
        t.throws(() => readValue(part, noBytes), { message: 'unexpected EOF' })
      }
    }),
    { numRuns: 50 },
  )
  t.end()
})

void t.test('each MessagePack encoding of numbers, strings, lists, maps and extensions is decoded', t => {
  const cases: readonly (readonly [string, unknown])[] = [
    ['cc80', 128],
    ['cd0100', 256],
    ['ce00010000', 65536],
    ['cfffffffffffffffff', 0xffff_ffff_ffff_ffffn],
    ['d080', -128],
    ['d18000', -32768],
    ['d280000000', -2147483648],
    ['d38000000000000000', -0x8000_0000_0000_0000n],
    ['ca3fc00000', 1.5],
    ['d90161', 'a'],
    ['c40161', 'a'],
    ['81a15fa161', { _: 'a' }],
    ['81a95f5f70726f746f5f5f01', Object.fromEntries([['__proto__', 1]])],
    ['dd00000001c0', [null]],
    ['df00000001a16101', { a: 1 }],
    ['d6ff00000001', Buffer.from('ff00000001', 'hex')],
    ['c703ff000102', Buffer.from('ff000102', 'hex')],
  ]
  for (const [hex, value] of cases) {
    const bytes = Buffer.from(hex, 'hex')
    t.equal(valueEnd(bytes, 0), bytes.length, hex)
    t.strictSame(readValue(bytes, noBytes), value, hex)
  }
  t.strictSame(
    readValue(Buffer.from('81a15fa1ff', 'hex'), new Set(['_'])),
    { _: Buffer.from([0xff]) },
    'the value of a field listed as binary is a Buffer',
  )
  t.throws(() => valueEnd(Buffer.from([0xc1]), 0), { message: 'a value has an unknown type' })
  t.end()
})

void t.test('the MessagePack decoder rejects values that are too deep, too large or malformed', t => {
  const deep = Buffer.alloc(1_000_000, 0x91)
  const whole = Buffer.concat([deep, Buffer.from([0xc0])])
  t.equal(valueEnd(whole, 0), whole.length)
  t.throws(() => readValue(whole, noBytes), { message: 'a value has too many parts' })
  const wide = Buffer.concat([Buffer.from('dd000f4240', 'hex'), Buffer.alloc(1_000_000, 0x80)])
  t.throws(() => readValue(wide, noBytes), { message: 'a value has too many parts' })
  t.equal(valueEnd(Buffer.from('ddffffffff', 'hex'), 0), undefined)
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), bytes => {
      for (const read of [() => valueEnd(Buffer.from(bytes), 0), () => readValue(Buffer.from(bytes), noBytes)]) {
        try {
          read()
        } catch (error) {
          t.match(error, { message: /^(unexpected EOF|a value (has an unknown type|has too many parts))$/ })
        }
      }
    }),
  )
  t.end()
})
