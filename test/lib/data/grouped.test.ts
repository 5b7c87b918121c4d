import t from 'tap'
import { addTo, grouped } from '../../../src/lib/data/grouped.js'

t.test('grouped() groups items by key and preserves their order', t => {
  const groups = grouped(['bee', 'ant', 'bat', 'cow', 'ape'], word => word[0])
  t.strictSame(
    [...groups],
    [
      ['b', ['bee', 'bat']],
      ['a', ['ant', 'ape']],
      ['c', ['cow']],
    ],
  )
  addTo(groups, 'c', 'cat')
  addTo(groups, 'd', 'dog')
  t.strictSame([groups.get('c'), groups.get('d')], [['cow', 'cat'], ['dog']])
  t.end()
})
