import type { ChildProcess, SpawnOptions } from 'node:child_process'

/** What not every platform can do. */
export type Feature =
  | 'background-command'
  | 'cluster-server'
  /** A link-local address needs no interface. */
  | 'default-zone'
  | 'file-owner'
  | 'named-pipe'
  | 'signal'
  | 'systemd'
  | 'udp-error'
  | 'unix-socket'

/** What `muster template` does on a signal. */
export type ControlRequest = 'reload' | 'stop'

export interface SpawnCall {
  readonly program: string
  readonly args: readonly string[]
  readonly options: SpawnOptions
}

export interface Processes {
  /** Returns the program and arguments that run a command line. `userShell` is $SHELL, where that is the convention. */
  shell(line: string, userShell?: string): readonly string[]
  /** The same for a line that contains `placeholder`, which the caller later replaces with a path in every word. */
  shellWithPath(line: string, placeholder: string): readonly string[]
  /** Returns one spelling for all names that mean the same environment variable. */
  variableName(name: string): string
  /** The name under which a script can be run as a program. */
  readonly scriptName: string
  /** Copies its input to its output, and continues to read when that is closed. */
  readonly relay?: readonly string[]
  /**
   * Translates a call in which `detached` asks for a process group.
   * @throws Error if the program would not run as specified
   */
  prepareSpawn(call: SpawnCall): SpawnCall
  /**
   * Sends a signal to a child, or to its descendants too; 0 only tests for existence. Where there are no signals, any
   * other terminates them. Returns false if there is no such process.
   */
  signal(child: ChildProcess, signal: NodeJS.Signals | 0, reachesTree: boolean): boolean
  /** The signals that ask this process to stop. */
  readonly stopSignals: readonly NodeJS.Signals[]
  readonly reloadSignal?: NodeJS.Signals
  /** Delivers a request to another process, whatever signals that one is configured to use. */
  sendRequest(pid: number, request: ControlRequest): Promise<void>
  /** Receives the requests that do not arrive as a stop signal, until this process exits. */
  receiveRequests(onRequest: (request: ControlRequest) => void, onError: (error: Error) => void): void
  /** Whether a process that exited like this crashed, as opposed to being killed. */
  isCrash(exit: { readonly code?: number; readonly signal?: string }): boolean
  /** The words of another process's command line, or undefined if they are not available. */
  commandLine(pid: number): readonly string[] | undefined
}

export interface Files {
  /** The flag that makes each write durable, or 0 if a flush must follow. */
  readonly durableWriteFlag: number
  /** How to open a directory to flush it, and the error codes of file systems that cannot. */
  readonly folderFlush: { readonly flags: string; readonly unsupported: readonly string[] }
  /** The error numbers that native code reports for a full disk, an exceeded quota and a file that is too large. */
  readonly diskFullNumbers: readonly number[]
  /** The error codes of a rename whose target another process has open. */
  readonly inUseCodes: readonly string[]
  /** Open flags for a lock that ends with the process, and the error code if another process holds it. */
  readonly lock?: { readonly flags: number; readonly heldCode: string }
  /** Where modes have no effect: the command that denies other users access to a new file or directory. */
  restrictCommand?(path: string, isDirectory: boolean): readonly string[]
  /**
   * Whether users other than the owner and administrators can access a file.
   * @throws Error if its permissions cannot be read
   */
  isShared(file: string): boolean
  /** Reads a file of Linux's /proc or /sys, or only its start. Undefined if there is none. */
  readKernelFile(file: string, maxBytes?: number): Buffer | undefined
  listKernelFolder(folder: string): readonly string[]
}

export interface Locations {
  /** The configuration directory of the installed service. */
  readonly configDir: string
  /** The account that it runs as. */
  readonly serviceUser: string
  readonly homeVariable: string
  /** The directory that holds each program's settings for a user. */
  userSettings(home: string, env: Readonly<Record<string, string | undefined>>): string
  readonly hosts: string
  readonly services: string
  /** Only where this file describes how the system resolves names. */
  readonly nameServers?: string
  /** Candidates for the bundle of the system's CAs. Without one, they are in the system's certificate store. */
  readonly caBundles: readonly string[]
  /** Directories with files of further CAs. */
  readonly caDirectories: readonly string[]
  readonly dockerHost: string
}

export interface ServiceManager {
  readonly name: string
  query(service: string): readonly string[]
  /** Reads the output of `query`. Undefined if it is an error message. */
  parse(output: string): { readonly state: string; readonly status: 'passing' | 'warning' | 'critical' } | undefined
}

/** Remedies in the platform's own commands. */
export interface Advice {
  readonly startAgent: string
  readonly restartAgent: string
  readonly listAddresses: string
  /** Puts a file at another path with its owner and permissions. */
  readonly restorePrivateFile: string
  readonly changeOwner: string
  deniedPort(portKey: string): string
  queryDns(host: string, port: number, name: string, type?: string): string
  forwardDns(domain: string, address: string): string
  writeSecret(file: string): string
  restrictFile(file: string): string
}

export interface Platform {
  readonly name: 'Linux' | 'macOS' | 'Windows'
  readonly features: readonly Feature[]
  readonly processes: Processes
  readonly files: Files
  readonly locations: Locations
  readonly serviceManager: ServiceManager
  readonly advice: Advice
  /** The default node name, which must not change with the network. */
  hostName(): string
  /** Candidates for the machine's UUID, in order of preference. */
  machineIds(): readonly (string | undefined)[]
  /** A value that changes with every boot, or undefined if the system has none. */
  bootId(): string | undefined
  /** The name or an address of the interface that has the default route. */
  defaultRoute(): string | undefined
  /** What follows the `%` in a link-local address of this interface. */
  ipv6Zone(name: string, index: number): string
}
