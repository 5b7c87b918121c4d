import t from 'tap'
import { LightSignal, type AbortSignalLike } from '../../../src/lib/async/light-signal.js'

void t.test('abort listeners are called once, unless they were removed', async t => {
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
  t.strictSame(calls, ['second'], 'what has ended tells nobody any more')
})

void t.test('removing or adding listeners during an abort does not change which are called', async t => {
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
  t.strictSame(calls, ['first', 'later'], 'as with what was listening when it ended')
})

void t.test('a native AbortSignal satisfies the lightweight signal interface', async t => {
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
