import type { InstanceJson } from '../../model/api/catalog.js'
import type { DnsVerdictJson, DnsLookupJson } from '../../model/api/dns.js'
import { withQuery } from '../api.js'
import { Copyable } from '../components/copy.js'
import { worst } from '../components/status.js'
import { useData } from '../components/use-data.js'
import { useThrottled } from '../components/use-throttled.js'
import type { Live } from '../live/live.js'
import { datacenter } from '../route.js'
import { texts } from '../texts.js'

const { dns: words } = texts

/** Maximum tags whose DNS names are shown. */
const maxTags = 4
/** Maximum records shown per answer. */
const maxRecords = 5
/** The DNS server can learn of a change later than the page, and its settings and token change independently. */
const refreshMs = 5000

interface DnsNamesProps {
  readonly name: string
  readonly instances: readonly InstanceJson[]
}

/** The DNS names of a service, with this agent's verdict and its current answers. */
export function DnsNames({ name, instances }: DnsNamesProps) {
  const version = useThrottled(instances)
  const withoutDomain = `${name}.service${datacenter.value === '' ? '' : `.${datacenter.value}`}`
  const verdict = useData<DnsVerdictJson>(
    withQuery('/v1/agent/dns/verdict', { name: withoutDomain }),
    version,
    refreshMs,
  )
  const tags = [...new Set(instances.flatMap(({ Service }) => Service.Tags ?? []))].filter(tag => /^[\w-]+$/.test(tag))
  return (
    <section aria-labelledby="names">
      <h2 id="names">{words.title}</h2>
      {verdict.state === 'refused' && <p class="faint">{verdict.message}</p>}
      {verdict.state === 'ready' && (
        <>
          {explanations(verdict.data, { name, instances }).map(text => (
            <p key={text}>{text}</p>
          ))}
          {isAbout(verdict.data, name) && (
            <ul class="plain">
              <Name name={verdict.data.Name} version={version} hasSrv />
              {tags.slice(0, maxTags).map(tag => (
                <Name key={tag} name={`${tag}.${verdict.data.Name}`} version={version} />
              ))}
            </ul>
          )}
        </>
      )}
    </section>
  )
}

/** False if DNS reads the name differently: `a.b` stands for the service `b` with the tag `a`. */
const isAbout = ({ Subject }: DnsVerdictJson, service: string): boolean =>
  Subject.toLowerCase() === service.toLowerCase()

function explanations(verdict: DnsVerdictJson, { name, instances }: DnsNamesProps): readonly string[] {
  const { InDNS, Cause, Instances, Warnings = [] } = verdict
  if (Cause !== '' && Cause !== 'permission') return [words.causes[Cause] ?? words.unknown(Cause)]
  if (!isAbout(verdict, name)) return [words.notLabel]
  if (InDNS === null) return [words.denied]
  if (!InDNS) {
    const hasPassing = instances.some(({ Checks }) => worst(Checks) === 'passing')
    return [hasPassing ? words.notInDns(name) : words.nonePassing]
  }
  const farther = Instances.flatMap(({ Nearer }) => Nearer ?? [])
  return [
    ...(Instances.some(one => one.LastResort) ? [words.lastResort] : []),
    ...(farther[0] === undefined ? [] : [words.nearer(farther[0], farther.length)]),
    ...Warnings.map(warning => words.warning(warning.Cause, warning.Remedy)),
  ]
}

interface NameProps {
  readonly name: string
  readonly version: unknown
  readonly hasSrv?: boolean
}

function Name({ name, version, hasSrv = false }: NameProps) {
  const useLookup = (type: string, isWanted = true): Live<DnsLookupJson> =>
    useData(isWanted ? withQuery('/v1/internal/ui/dns', { name, type }) : undefined, version, refreshMs)
  const lookups = [useLookup('A'), useLookup('AAAA'), useLookup('SRV', hasSrv)]
  const responses = lookups.flatMap(lookup => (lookup.state === 'ready' ? [lookup.data] : []))
  const failed = lookups.find(lookup => lookup.state === 'refused')
  const records = responses.flatMap(({ Records }) => Records)
  const isComplete = responses.length === (hasSrv ? 3 : 2)
  return (
    <li class="name">
      <Copyable text={name} />
      {[...new Set(records.map(({ Type }) => Type))].map(type => {
        // The A and the AAAA answer can have the same CNAME.
        const data = [...new Set(records.filter(({ Type }) => Type === type).map(({ Data }) => Data))]
        return (
          <span key={type} class="answer">
            <span class="faint">{type}</span>
            {data.slice(0, maxRecords).map(text => (
              <code key={text}>{text}</code>
            ))}
            {data.length > maxRecords && `+${data.length - maxRecords}`}
          </span>
        )
      })}
      {isComplete && records.length === 0 && (
        <span class="answer faint">{words.noRecords(responses[0]?.Code ?? '')}</span>
      )}
      {failed !== undefined && (
        <span class="answer faint">{failed.status === 403 ? words.recordsDenied : failed.message}</span>
      )}
    </li>
  )
}
