import t from 'tap'
import { dataFormat, formatMarker, markerNeedsWriting } from '../../src/store/data-format.js'

const markerOf = (format: unknown): string => JSON.stringify({ format })

void t.test('a missing or older format marker is written, and a newer or damaged one is an error', async t => {
  const needsWriting = (marker?: string) => markerNeedsWriting(marker, 'the data')
  t.strictSame([undefined, markerOf(dataFormat - 1), formatMarker].map(needsWriting), [true, true, false])
  for (const marker of [markerOf(dataFormat + 1), markerOf('1'), markerOf(1.5), '', '{'])
    t.throws(() => needsWriting(marker), { code: 'DATA_FORMAT' }, marker)
})
