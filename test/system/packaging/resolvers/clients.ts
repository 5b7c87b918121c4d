// @requires musl-gcc
import path from 'node:path'
import type { Test } from 'tap'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { must } from '../debian-root.js'
import type { Machine } from '../machine.js'

/** A record type for dig to query, or a C library whose `getaddrinfo` looks up both address families. */
export type Client = 'A' | 'AAAA' | 'SRV' | 'TXT' | 'SOA' | 'NS' | 'glibc' | 'musl'

/** Prints the addresses of a name, like `getent ahosts`. */
const source = `
#include <netdb.h>
#include <stdio.h>
int main(int argc, char **argv) {
  struct addrinfo *found;
  char host[64];
  if (getaddrinfo(argv[1], NULL, NULL, &found) != 0) return 2;
  for (; found; found = found->ai_next)
    if (getnameinfo(found->ai_addr, found->ai_addrlen, host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0) puts(host);
}`

const commands = { glibc: 'getent ahosts', musl: '/opt/musl-lookup' }

export async function installMuslClient(t: Test, machine: Machine): Promise<void> {
  const directory = temporaryDirectory(t, { 'lookup.c': source })
  const program = path.join(directory, 'lookup')
  await must('musl-gcc', ['-static', '-o', program, `${program}.c`])
  machine.copy(program, commands.musl)
}

/**
 * Looks a name up at a name server. Returns the sorted addresses or SRV ports, or their number if there are three
 * or more. Without records, dig gives the response code and a C library gives `failed`.
 */
export async function lookup(machine: Machine, server: string, client: Client, name: string): Promise<string> {
  if (client === 'glibc' || client === 'musl') {
    const { out } = await machine.sh(`echo nameserver ${server} > /etc/resolv.conf; ${commands[client]} ${name}`)
    return summarize(out.match(/^\S+/gm) ?? []) ?? 'failed'
  }
  const { out } = await machine.sh(`dig +time=5 +tries=1 +noall +comments +answer @${server} ${name} ${client}`)
  const records = out.split('\n').map(line => line.split(/\s+/))
  const values = records.flatMap(fields => (fields[3] === client ? (fields[client === 'SRV' ? 6 : 4] ?? []) : []))
  return summarize(values) ?? /status: (\w+)/.exec(out)?.[1] ?? 'timeout'
}

function summarize(values: readonly string[]): string | undefined {
  const distinct = [...new Set(values)].sort()
  if (distinct.length === 0) return undefined
  return distinct.length < 3 ? distinct.join(' ') : `${distinct.length} records`
}
