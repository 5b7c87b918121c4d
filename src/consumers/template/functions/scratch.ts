import { anyValue, aString, Dict, fail, fixed, List, Struct, type Value } from '../../../lib/go-template/index.js'

/** Returns the store of the `scratch` function, which lasts for one execution. */
export function createScratch(): Struct {
  const values = new Map<string, Value>()
  const set = (overwrites: boolean) =>
    fixed([aString, anyValue], ({ budget }, key, value) => {
      budget.spend(20)
      if (overwrites || !values.has(key)) values.set(key, value)
      return ''
    })
  const mapSet = (overwrites: boolean) =>
    fixed([aString, aString, anyValue], ({ budget }, name, key, value) => {
      budget.spend(20)
      if (!values.has(name)) values.set(name, new Dict([]))
      const map = values.get(name)
      // Maps of other types belong to query results, which templates share.
      if (!(map instanceof Dict) || map.type !== 'map[string]interface {}') return fail('the key does not hold a map')
      if (overwrites || !map.entries.has(key)) map.entries.set(key, value ?? null)
      return ''
    })
  const methods = {
    Key: fixed([aString], (_, key) => values.has(key)),
    Get: fixed([aString], (_, key) => values.get(key) ?? null),
    Set: set(true),
    SetX: set(false),
    MapSet: mapSet(true),
    MapSetX: mapSet(false),
    MapValues: fixed([aString], ({ budget }, name) => {
      const map = values.get(name)
      return new List(map instanceof Dict ? map.sorted(budget).map(([, value]) => value) : null)
    }),
  }
  return new Struct('*template.Scratch', {}, { methods })
}
