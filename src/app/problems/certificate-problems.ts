import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { expiriesOf, type CertificateReloader } from '../../lib/tls/index.js'
import type { ProblemSource } from './problem-list.js'

type TlsListenerKey = 'https' | 'internalRpc'

/** The certificates and CAs that the listeners use now, if they expire soon. */
export function certificateProblems(
  reloaders: Readonly<Record<TlsListenerKey, CertificateReloader>>,
  tls: () => Settings['tls'],
  clock: Clock,
): ProblemSource {
  const parsed = new WeakMap<object, ReturnType<typeof expiriesOf>>()
  const problemsFor = (listener: TlsListenerKey) => {
    const { options } = reloaders[listener]
    const { ca, cert } = options
    const expiries =
      parsed.get(options) ?? expiriesOf({ ca: [ca ?? []].flat().map(String), cert: cert?.toString() }, tls()[listener])
    parsed.set(options, expiries)
    return expiries(clock.now())
  }
  // Both listeners often have the same files.
  return () => [
    ...new Map(
      [...problemsFor('https'), ...problemsFor('internalRpc')].map(one => [one.subject + one.cause, one]),
    ).values(),
  ]
}
