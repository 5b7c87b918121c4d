import {
  aString,
  fail,
  fixed,
  Int,
  List,
  Struct,
  toBytes,
  toText,
  wrongType,
  type Functions,
  type Parameter,
} from '../../../lib/go-template/index.js'
import { compileRegex } from '../../../lib/text/regex.js'
import { alternatives, quote } from '../../read/key-diagnostic.js'
import {
  addressFlags,
  attributes,
  byNetwork,
  entryText,
  interfaceFlags,
  orders,
  sorted,
  type InterfaceEntry,
  type Order,
} from './entries.js'
import { bitsOf } from './ip-address.js'
import { isForwardable, isOfRfc, knownRfcs } from './special-networks.js'

type Filter = (entries: readonly InterfaceEntry[]) => readonly InterfaceEntry[]

const preferred: readonly Order[] = ['default', 'type', 'size'].flatMap(name => orders[name] ?? [])
const reachable: Filter = entries =>
  sorted(
    entries.filter(({ ip, flags }) => isForwardable(ip) && (flags & interfaceFlags.up) !== 0),
    preferred,
  )
const privateEntries: Filter = entries => reachable(entries).filter(({ ip }) => isOfRfc('6890', ip))
const publicEntries: Filter = entries => reachable(entries).filter(({ ip }) => !isOfRfc('6890', ip))

/**
 * Selects the interface with this name or, if there is none, those that match it as a regular expression, as
 * go-sockaddr does.
 */
function ofInterface(name: string): Filter {
  const matches = expression(name)
  return entries => {
    const named = entries.filter(entry => entry.name === name)
    const found = named.length > 0 ? named : entries.filter(entry => matches(entry.name) && isForwardable(entry.ip))
    // Link-local addresses need a zone that a plain address cannot carry.
    return sorted(
      found.filter(entry => addressFlags['link-local unicast']?.(entry) !== true),
      ['type', 'size'].flatMap(order => orders[order] ?? []),
    )
  }
}

/** The addresses of the machine. */
type Machine = readonly InterfaceEntry[]

const entryOfValue = new WeakMap<Struct, InterfaceEntry>()

function valueOf(entry: InterfaceEntry): Struct {
  const text = (): never =>
    fail('the template prints interfaces instead of a string', 'add | attr `address`, or | join `address` ` `')
  const value = new Struct('sockaddr.IfAddr', { Name: toBytes(entry.name), SockAddr: entryText(entry) }, { text })
  entryOfValue.set(value, entry)
  return value
}

const listOf = (entries: readonly InterfaceEntry[]): List => new List(entries.map(valueOf), 'sockaddr.IfAddrs')

/** Accepts a list of interfaces, or a single one. */
const interfaces: Parameter<readonly InterfaceEntry[]> = value =>
  (value instanceof List ? value.items : [value]).map(
    item => (item instanceof Struct ? entryOfValue.get(item) : undefined) ?? wrongType('interfaces', item),
  )

/** Numbers may be written with or without quotes. */
const word: Parameter<string> = value => (value instanceof Int ? String(value.value) : toText(aString(value)))

const addressesOf = (entries: readonly InterfaceEntry[]): string =>
  entries.flatMap(entry => attributes.address?.(entry) ?? []).join(' ')

const source = (filter: Filter) => fixed<[], Machine>([], ({ context }) => listOf(filter(context)))
const addresses = (filter: Filter, max: number) =>
  fixed<[], Machine>([], ({ context }) => addressesOf(filter(context).slice(0, max)))
const interfaceAddresses = (max: number) =>
  fixed<[string], Machine>([word], ({ context }, name) => addressesOf(ofInterface(name)(context).slice(0, max)))

/** The functions of go-sockaddr's templates. */
export const addressFunctions: Functions<Machine> = {
  GetAllInterfaces: source(entries => entries),
  GetDefaultInterfaces: source(entries => entries.filter(({ isDefault }) => isDefault)),
  GetPrivateInterfaces: source(privateEntries),
  GetPublicInterfaces: source(publicEntries),
  GetPrivateIP: addresses(privateEntries, 1),
  GetPrivateIPs: addresses(privateEntries, Infinity),
  GetPublicIP: addresses(publicEntries, 1),
  GetPublicIPs: addresses(publicEntries, Infinity),
  GetInterfaceIP: interfaceAddresses(1),
  GetInterfaceIPs: interfaceAddresses(Infinity),
  include: fixed([word, word, interfaces], (_, by, argument, entries) => listOf(entries.filter(matcher(by, argument)))),
  exclude: fixed([word, word, interfaces], (_, by, argument, entries) => {
    const unwanted = matcher(by, argument)
    return listOf(entries.filter(entry => !unwanted(entry)))
  }),
  sort: fixed([word, interfaces], (_, by, entries) => listOf(sorted(entries, by.split(',').map(orderOf)))),
  limit: fixed([word, interfaces], (_, max, entries) => listOf(entries.slice(0, wholeNumber('limit', max, /^\d+$/)))),
  offset: fixed([word, interfaces], (_, from, entries) =>
    listOf(entries.slice(wholeNumber('offset', from, /^-?\d+$/))),
  ),
  unique: fixed([word, interfaces], (_, by, entries) => listOf(unique(by)(entries))),
  attr: fixed([word, interfaces], (_, name, entries) => toBytes(entries.map(attribute(name))[0] ?? '')),
  join: fixed([word, word, interfaces], (_, name, separator, entries) => {
    const read = attribute(name)
    return toBytes(entries.flatMap(entry => read(entry) ?? []).join(separator))
  }),
}

function matcher(by: string, argument: string): (entry: InterfaceEntry) => boolean {
  const words = argument.toLowerCase().split('|')
  switch (by.toLowerCase()) {
    case 'address': {
      const matches = expression(argument)
      return entry => matches(entryText(entry))
    }
    case 'name': {
      const matches = expression(argument)
      return ({ name }) => matches(name)
    }
    case 'flag':
    case 'flags':
      return flagMatcher(words)
    case 'network':
      return (
        byNetwork(argument)
        ?? fail(`${quote(argument)} is not a valid network`, 'write e.g. "10.0.0.0/8", several with "|" between them')
      )
    case 'port': {
      const matches = expression(argument)
      return () => matches('0')
    }
    case 'rfc':
    case 'rfcs': {
      const unknown = words.find(rfc => !knownRfcs.includes(rfc))
      return unknown === undefined
        ? ({ ip }) => words.some(rfc => isOfRfc(rfc, ip))
        : fail(`RFC ${quote(unknown)} is not known`, `known RFCs are ${knownRfcs.join(', ')}`)
    }
    case 'size': {
      const bits = wholeNumber('size', argument, /^\d+$/)
      return ({ ip }) => ip.prefix === bits
    }
    case 'type': {
      const unknown = words.find(type => !['ip', 'ipv4', 'ipv6', 'unix'].includes(type))
      if (unknown !== undefined) return fail(`the type ${quote(unknown)} is not known`, 'write IP, IPv4 or IPv6')
      return ({ ip }) => words.includes('ip') || words.includes(`ipv${ip.family}`)
    }
    default:
      return fail(
        `cannot filter by ${quote(by)}`,
        `filter by ${alternatives(['address', 'flags', 'name', 'network', 'port', 'rfc', 'size', 'type'])}`,
      )
  }
}

/** An entry matches if it has all the given interface flags, or any of the given address flags. */
function flagMatcher(words: readonly string[]): (entry: InterfaceEntry) => boolean {
  const bits: Readonly<Record<string, number>> = interfaceFlags
  const known = [...new Set([...Object.keys(bits), ...Object.keys(addressFlags), 'down'])]
  const unknown = words.find(word => !known.includes(word))
  if (unknown !== undefined)
    return fail(`the flag ${quote(unknown)} is not known`, `known flags are ${known.join(', ')}`)
  const ofInterfaces = words.filter(word => bits[word] !== undefined)
  const mask = ofInterfaces.reduce((sum, word) => sum | (bits[word] ?? 0), 0)
  const ofAddresses = words.flatMap(word => addressFlags[word] ?? [])
  return entry =>
    (ofInterfaces.length > 0 && (entry.flags & mask) === mask)
    || (words.includes('down') && (entry.flags & interfaceFlags.up) === 0)
    || ofAddresses.some(matches => matches(entry))
}

function orderOf(clause: string): Order {
  const [, sign, name = ''] = /^\s*([+-]?)(\w+)\s*$/.exec(clause.toLowerCase()) ?? []
  const order = orders[name]
  if (order === undefined)
    return fail(
      `cannot sort by ${quote(clause)}`,
      `sort by ${alternatives(Object.keys(orders))}; prefix with "-" for descending order`,
    )
  return sign === '-' ? (a, b) => order(b, a) : order
}

function unique(by: string): Filter {
  if (by !== 'address' && by !== 'name') return fail(`cannot deduplicate by ${quote(by)}`, 'write "address" or "name"')
  const read = attribute(by)
  return entries => entries.filter((entry, i) => i === 0 || read(entry) !== read(entries[i - 1] ?? entry))
}

function attribute(name: string): (entry: InterfaceEntry) => string | undefined {
  const read = Object.hasOwn(attributes, name.toLowerCase()) ? attributes[name.toLowerCase()] : undefined
  return read ?? fail(`${quote(name)} is not an attribute`, `the attributes are ${Object.keys(attributes).join(', ')}`)
}

function wholeNumber(argument: string, text: string, form: RegExp): number {
  return form.test(text) && Number(text) <= Math.max(bitsOf(6), 1_000_000)
    ? Number(text)
    : fail(`expected a whole number, found ${quote(text)}`, `write e.g. ${argument} 1`)
}

function expression(source: string): (text: string) => boolean {
  try {
    const regex = compileRegex(source)
    return text => regex.test(text)
  } catch {
    return fail(`${quote(source)} is not a valid regular expression`, 'use Go (RE2) syntax')
  }
}
