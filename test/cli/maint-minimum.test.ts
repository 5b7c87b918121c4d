import t from 'tap'
import { parseMinimum, shortfall } from '../../src/cli/maint/minimum.js'

/** Each word is a node, an ID and a status. The drain is of the ID 1 on the node a, or of that node. */
const rowsOf = (text: string) =>
  text.split(' ').map(([Node = '', ID = '', mark]) => ({
    Node: { Node },
    Service: { ID },
    Checks: [{ Status: 'passing' }, { Status: mark === '+' ? 'passing' : mark === '?' ? 'warning' : 'critical' }],
  }))

t.test('a drain needs enough other healthy instances, unless it takes none away', async t => {
  const table = [
    [true, '2', 'a1+ b1+ c1+'],
    [false, '2', 'a1+ b1+ c1-'],
    [true, '2', 'a1- b1- c1-'],
    [true, '1', 'b1-'],
    [true, '0', 'a1+'],
    [true, '1', 'A1+ a2+'],
    [false, '1', 'A1+ a2+', { serviceId: undefined }],
    [false, '1', 'a1- a2+', { serviceId: undefined }],
    [true, '1', 'a1+ b1?'],
    [false, '1', 'a1+ b1?', { onlyPassing: true }],
    [true, '50%', 'a1+ b1+ c1+ d1-'],
    [false, '50%', 'a1+ b1+ c1+ d1- e1-'],
  ] as const
  for (const [mayDrain, minimum, rows, more] of table) {
    const drained = { node: 'a', serviceId: '1', onlyPassing: false, ...more }
    t.equal(
      shortfall('web', rowsOf(rows), drained, parseMinimum(minimum)) === undefined,
      mayDrain,
      `${minimum} of ${rows}`,
    )
  }
  for (const text of ['', '-1', '1.5', '100%', 'half', '50 %'])
    t.throws(() => parseMinimum(text), /no valid minimum/, text)
})
