import fc from '../../support/fast-check.js'
import { declareMany, makeValid, manyKinds, setupStep, stepKinds, type Step } from './steps.js'

export const sequenceLength = 50

interface Drawn {
  readonly arbitrary: fc.Arbitrary<Step>
  readonly step: fc.Value<Step>
}

const valueOf = (drawn: readonly Drawn[]): fc.Value<readonly Step[]> =>
  new fc.Value(
    drawn.map(({ step }) => step.value),
    drawn,
  )

/** Unlike `fc.array`, it drops steps before it simplifies any, which takes a small fraction of the attempts. */
class Sequences extends fc.Arbitrary<readonly Step[]> {
  generate(random: fc.Random): fc.Value<readonly Step[]> {
    // Each sequence favors other kinds of steps, so that rare kinds meet more often.
    const hasMany = random.nextInt(0, 11) === 0
    const kinds = [...stepKinds, ...(hasMany ? manyKinds : [])].map(kind => ({
      ...kind,
      weight: kind.weight * (random.nextInt(0, 3) === 0 ? 5 : 1),
    }))
    const anyStep = fc.oneof(...kinds)
    const arbitraries: fc.Arbitrary<Step>[] = [setupStep, ...(hasMany ? [declareMany.arbitrary] : [])]
    while (arbitraries.length < sequenceLength - 1) arbitraries.push(anyStep)
    // Only valid files can be compared with a fresh load.
    arbitraries.push(makeValid.arbitrary)
    return valueOf(arbitraries.map(arbitrary => ({ arbitrary, step: arbitrary.generate(random, undefined) })))
  }

  canShrinkWithoutContext(_value: unknown): _value is readonly Step[] {
    return false
  }

  shrink(_steps: readonly Step[], context: unknown): fc.Stream<fc.Value<readonly Step[]>> {
    return fc.stream(simpler(context as readonly Drawn[])).map(valueOf)
  }
}

function* simpler(drawn: readonly Drawn[]): IterableIterator<readonly Drawn[]> {
  for (let size = drawn.length >> 1; size > 0; size >>= 1)
    for (let start = drawn.length - size; start >= 0; start -= size) yield drawn.toSpliced(start, size)
  for (const [index, { arbitrary, step }] of drawn.entries())
    for (const shrunk of arbitrary.shrink(step.value, step.context))
      yield drawn.with(index, { arbitrary, step: shrunk })
}

export const sequences = new Sequences()
