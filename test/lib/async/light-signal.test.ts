import t from 'tap'
import { LightSignal, type AbortSignalLike } from '../../../src/lib/async/light-signal.js'

void t.test('a lightweight abort signal calls each listener once, unless the listener was removed', async t => {
  const end = new LightSignal()
  const calls: string[] = []
  const first = (): void => {
    calls.push('first')
  }
  const second = (): void => {
    calls.push('second')
  }
  end.addEventListener('abort', first)
  end.addEventListener('abort', second)
  end.removeEventListener('abort', first)
  end.removeEventListener('abort', () => undefined)
  t.equal(end.aborted, false)
  end.abort()
  end.abort()
  t.equal(end.aborted, true)
  t.strictSame(calls, ['second'])
  end.addEventListener('abort', first)
  t.strictSame(calls, ['second'], 'a listener added after the abort is not called')
})

void t.test("an abort signal's listener that is removed and re-added during the abort is called once", async t => {
  const end = new LightSignal()
  const calls: string[] = []
  const later = (): void => {
    calls.push('later')
  }
  end.addEventListener('abort', () => {
    calls.push('first')
    end.removeEventListener('abort', later)
    end.addEventListener('abort', later)
  })
  end.addEventListener('abort', later)
  end.abort()
  t.strictSame(calls, ['first', 'later'], 'the listeners at the time of the abort are called')
})

void t.test('a native AbortSignal can be used as an AbortSignalLike', async t => {
  const controller = new AbortController()
  const signal: AbortSignalLike = controller.signal
  let calls = 0
  signal.addEventListener(
    'abort',
    () => {
      calls++
    },
    { once: true },
  )
  controller.abort()
  t.equal(calls, 1)
})
