import assert from 'node:assert/strict'
import t from 'tap'
import { OverlayMap } from '../../../src/lib/data/overlay-map.js'
import fc from '../../support/fast-check.js'

const changes = fc.array(fc.tuple(fc.nat(150).map(String), fc.constantFrom('a', 'b')), { maxLength: 300, size: 'max' })

/** Returns each version of an overlay map, with a plain map that has had the same changes. */
function versions(all: readonly [string, string][]) {
  const plain = new Map(all.slice(0, 20))
  let overlay: ReadonlyMap<string, string> = new Map(plain)
  return all.map(change => {
    overlay = OverlayMap.of(overlay, new Map([change]))
    return { overlay, plain: new Map(plain.set(...change)) }
  })
}

function read(map: ReadonlyMap<string, string>): unknown {
  const each: unknown[] = []
  map.forEach((value, key) => each.push([key, value]))
  return [[...map], [...map.keys()], [...map.values()], each, map.size, map.has('7'), map.get('7')]
}

t.test('an overlay map behaves like a Map, and later changes do not affect it', async t => {
  t.doesNotThrow(() => {
    fc.assert(
      fc.property(changes, fc.nat(), (all, at) => {
        const version = versions(all)[at % all.length]
        if (version !== undefined) assert.deepEqual(read(version.overlay), read(version.plain))
      }),
    )
  })
})

t.test('differingKeys finds exactly the differences between any two versions', async t => {
  t.doesNotThrow(() => {
    fc.assert(
      fc.property(changes, fc.nat(), fc.nat(), (all, i, k) => {
        const history = versions(all)
        const a = history[i % all.length]
        const b = history[k % all.length]
        if (a === undefined || b === undefined) return
        const expected = [...new Map(all).keys()].filter(key => a.plain.get(key) !== b.plain.get(key))
        assert.deepEqual(OverlayMap.differingKeys(a.overlay, b.overlay).toSorted(), expected.sort())
      }),
    )
  })
})
