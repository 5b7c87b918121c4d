// @requires bash coreutils
import fs from 'node:fs'
import path from 'node:path'
import { machineRoot } from './files.js'
import type { Host } from './repository.js'

/** What happens to the connections of one run. They are numbered from 1, and each host needs three. */
export interface SshFailures {
  /** This connection fails. */
  readonly failing?: number
  /** The later connections hang until {@link Ssh.release}. */
  readonly heldAfter?: number
  /** This connection stalls after so many bytes, for longer than an agent waits for the next file. */
  readonly slow?: { readonly connection: number; readonly bytes: number }
}

export interface Connection {
  readonly host: Host
  readonly hasSucceeded: boolean
  /** Whether it has run `systemctl restart muster`. That command waits for {@link Ssh.endRestart}. */
  readonly isRestart: boolean
}

/** Stands in for `ssh OPTIONS HOST COMMAND...`: it records the host, and runs the command in the host's directory. */
export class Ssh {
  readonly script: string
  readonly #state: string

  /** @param machines holds the root directory of each host */
  constructor(machines: string) {
    this.#state = path.join(machines, 'ssh')
    this.script = `#!/bin/bash
while [[ $1 == -* ]]; do [[ $1 == -[lo] ]] && shift; shift; done
host=\${1#root@}
shift
cd '${this.#state}'
number=1
until ln -s "$host" "host-$number" 2> /dev/null; do ((number++)); done
if [ -e "failing-$number" ]; then echo "ssh: connect to host $host port 22: Connection refused" >&2; exit 255; fi
while ((number > $(cat held-after))); do sleep 0.1; done
systemctl() {
  [ "$*" = 'restart muster' ] || return 1
  touch "restarting-$number" "restart-$number"
  while [ -e "restarting-$number" ]; do sleep 0.1; done
}
if [ -e "slow-$number" ]; then
  exec < <(exec 2> /dev/null; dd bs=1 count="$(cat "slow-$number")"; sleep 4; exec cat)
fi
command="$*" root='${machineRoot}'
(eval "\${command//$root/${machines}/$host}") && touch "done-$number"
`
  }

  /** Forgets the connections of the last run. */
  reset({ failing = 0, heldAfter, slow }: SshFailures = {}): void {
    fs.rmSync(this.#state, { recursive: true, force: true })
    fs.mkdirSync(this.#state)
    fs.writeFileSync(this.#path(`failing-${failing}`), '')
    if (slow !== undefined) fs.writeFileSync(this.#path(`slow-${slow.connection}`), String(slow.bytes))
    this.#holdAfter(heldAfter)
  }

  endRestart(connection: number): void {
    fs.rmSync(this.#path(`restarting-${connection}`))
  }

  release(): void {
    this.#holdAfter(undefined)
  }

  connections(): readonly Connection[] {
    const names = fs.readdirSync(this.#state)
    return Array.from({ length: names.filter(name => name.startsWith('host-')).length }, (_, at) => ({
      host: fs.readlinkSync(this.#path(`host-${at + 1}`)) as Host,
      hasSucceeded: names.includes(`done-${at + 1}`),
      isRestart: names.includes(`restart-${at + 1}`),
    }))
  }

  #holdAfter(number = 1000): void {
    fs.writeFileSync(this.#path('next'), String(number))
    fs.renameSync(this.#path('next'), this.#path('held-after'))
  }

  #path(name: string): string {
    return path.join(this.#state, name)
  }
}
