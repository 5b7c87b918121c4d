import { isIPv4 } from 'node:net'
import { createCompiler, finish, TemplateError, toBytes, toText } from '../../lib/go-template/index.js'
import type { InterfaceAddress } from './interface-address.js'
import { entriesOf } from './template/entries.js'
import { addressFunctions } from './template/functions.js'

/** The result of expanding templates. `unknown` if that needs the network interfaces and they may not be queried. */
export type ExpandedAddress =
  | { readonly kind: 'text'; readonly text: string; readonly warning?: Problem }
  | { readonly kind: 'unknown' }
  | ({ readonly kind: 'error' } & Problem)

interface Problem {
  readonly message: string
  readonly hint: string
}

const compile = createCompiler(addressFunctions)

/** Sample interfaces for when only the template is validated. */
const sampleMachine: readonly InterfaceAddress[] = [
  { name: 'eth0', address: '10.0.0.1', family: 4, prefix: 8, isDefault: true },
]

/**
 * Executes a go-sockaddr template such as `{{ GetInterfaceIP "eth0" }}`. An action that finds no address gives '' and a
 * warning. Without `interfaces`, only validates the template.
 */
export function expandTemplates(
  text: string,
  interfaces: (() => readonly InterfaceAddress[]) | undefined,
): ExpandedAddress {
  const machine = interfaces?.() ?? sampleMachine
  let empty: string | undefined
  let output: string
  try {
    const template = compile({ name: '', bytes: toBytes(text) })
    const onEmptyAction = (action: string): void => {
      empty ??= action
    }
    output = toText(finish(template.execute({ context: entriesOf(machine), onEmptyAction })))
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error
    const dependsOnMachine = error.callee === 'index' || error.callee === 'slice'
    if (interfaces === undefined && dependsOnMachine) return { kind: 'unknown' }
    return { kind: 'error', message: error.message, hint: error.hint ?? 'write e.g. "{{ GetPrivateIP }}"' }
  }
  if (interfaces === undefined && text.includes('{{')) return { kind: 'unknown' }
  if (empty === undefined && output.trim() !== '') return { kind: 'text', text: output }
  const names = [...new Set(machine.map(address => address.name))].join(', ')
  const message = `the template ${empty ?? text} finds no address on this machine`
  return { kind: 'text', text: output, warning: { message, hint: `its interfaces are ${names}` } }
}

/** Returns the private IPv4 addresses (RFC 6890), excluding loopback and link-local ones. */
export const privateAddresses = (all: readonly InterfaceAddress[]): string[] => addresses(all).filter(isPrivate)

export const publicIpv6Addresses = (all: readonly InterfaceAddress[]): string[] =>
  all.filter(({ family, address }) => family === 6 && /^[23]/.test(address)).map(({ address }) => address)

const addresses = (all: readonly InterfaceAddress[]): string[] =>
  all.map(({ address }) => address).filter(address => isIPv4(address))
const isPrivate = (address: string): boolean =>
  /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.)/.test(address)
