import t from 'tap'
import { parseMinimum, shortfall } from '../../src/cli/maint/minimum.js'

/**
 * Each word is a node, an ID and a status, where `m` is maintenance mode. A final `b` makes it a backup, and `6` gives
 * it an IPv6 address. The drain is of the ID 1 on the node a, or of that node.
 */
const rowsOf = (text: string) =>
  text.split(' ').map(([Node = '', ID = '', mark, extra]) => ({
    Node: { Node, Address: '192.0.2.1' },
    Service: { ID, Address: extra === '6' ? '2001:db8::1' : '', Priority: extra === 'b' ? 2 : 1 },
    Checks: [
      { CheckID: 'serfHealth', Status: 'passing' },
      {
        CheckID: mark === 'm' ? '_node_maintenance' : 'c',
        Status: mark === '+' ? 'passing' : mark === '?' ? 'warning' : 'critical',
      },
    ],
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
    [true, '1', 'a1- b1-', { serveCritical: true }],
    [false, '1', 'a1- b1m', { serveCritical: true }],
    [false, '1', 'a1? b1m', { serveCritical: true, onlyPassing: true }],
    [false, '1', 'a1+ b1-', { serveCritical: true }],
    [true, '2', 'a1- b1+', { serveCritical: true }],
    [true, '2', 'a1- b1+b', { serveCritical: true }],
    [true, '1', 'a1+ b1+b', { serveCritical: true }],
    [true, '1', 'a1m', { serveCritical: true }],
    [true, '1', 'a1- b1- c1+', { serveCritical: '50%' }],
    // Without the first instance, enough are healthy, so DNS would serve only the last.
    [false, '2', 'a1- b1- c1+', { serveCritical: '50%' }],
    [true, '2', 'a1- b1+', { serveCritical: '50%' }],
    [false, '2', 'a1-6 b1+', { serveCritical: '50%' }],
  ] as const
  for (const [mayDrain, minimum, rows, more] of table) {
    const { serveCritical, ...drained } = {
      node: 'a',
      serviceId: '1',
      onlyPassing: false,
      serveCritical: false,
      ...more,
    }
    t.equal(
      shortfall('web', rowsOf(rows), drained, { minimum: parseMinimum(minimum), serveCritical }) === undefined,
      mayDrain,
      `${minimum} of ${rows}`,
    )
  }
  for (const text of ['', '-1', '1.5', '100%', 'half', '50 %'])
    t.throws(() => parseMinimum(text), /no valid minimum/, text)
})
