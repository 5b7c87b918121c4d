// The ways in which a path, a prefix or an address can be valid and still not do what its author meant.
import { expandEnvFlag } from './expand.js'
import type { ValueForm } from './value-forms.js'

/** Neither `problem` nor `hint` quotes the value, which may hold a secret. */
export interface FormRule {
  readonly pattern: RegExp
  /** Continues a sentence that starts with the name of the setting. */
  readonly problem: string
  readonly hint: string
  /** The whole value is wrong, so no other rule is reported. */
  readonly isFinal?: true
  /** With -config-expand-env, it applies only to the text outside of references and `$$`. */
  readonly isVariable?: true
}

const variable: FormRule = {
  // Not the `$` of `\\host\c$`, `Main$1.class` or `$Recycle.Bin`.
  pattern: /\$(?:[{(]|[A-Z_][A-Z\d_]*\b)|(?:^|[/\\])\$[a-z]|(?:^|[/\\])%[A-Za-z_]\w{2,}%/,
  problem: 'contains a variable that is not expanded',
  hint: `write the value itself; or, in a config file, write \${NAME} and pass -${expandEnvFlag.name}`,
  isVariable: true,
}

const template: FormRule = {
  pattern: /\{\{(?!\.src\}\})/,
  problem: 'contains "{{", but is not evaluated as a template',
  hint: 'write the value itself',
}

const placeholders = [variable, template]

/** Not the `*` of `*.example.com`, after which certificates and their keys are named. */
const star = /\*(?!\.[\w-]+\.(?!c?tmpl|tpl)[a-z]{2})/

const localPath: readonly FormRule[] = [
  {
    // One letter before the colon is a drive.
    pattern: /^[\w.+@-]{2,}:\//,
    problem: 'is a URL or a remote location, but is used as a local path',
    hint: 'write a path on this machine',
    isFinal: true,
  },
  {
    pattern: /^~[\w.-]*(?:[/\\]|$)/,
    problem: 'starts with "~", which is not expanded to a home directory',
    hint: 'write the absolute path',
  },
  {
    // Not the `?` of the Windows prefix `\\?\`.
    pattern: new RegExp(`${star.source}|(?<!^[/\\\\]{2})\\?`),
    problem: 'contains a wildcard, which is not expanded',
    hint: 'write one path, without "*" or "?"',
  },
  ...placeholders,
]

const file: readonly FormRule[] = [
  ...localPath,
  { pattern: /[/\\]$/, problem: 'ends in a slash, but must name a file', hint: 'end it with the name of the file' },
]

const program: readonly FormRule[] = [
  {
    // A path may have spaces, as in `C:\Program Files\check.exe`, but no option or second path follows one.
    pattern: /^[^/\\\s]+\s[^/\\]*$|\s(?:--?\w|\/|https?:)|^\S*(?:\/s?bin\/[^/\s]+|\.(?:sh|py|pl|rb|js))\s[^/]*$/,
    problem: 'looks like a command line, but is used as the name of a program',
    hint: 'write a list in which the program and each argument are separate strings',
    isFinal: true,
  },
  ...file,
]

export const socket: readonly FormRule[] = [
  {
    pattern: /^(?:etc|home|run|tmp|var)\//,
    problem: 'has only two slashes after "unix:", so its path is relative',
    hint: 'add a third slash',
  },
  ...file,
]

const hostWildcard: FormRule = {
  pattern: /^[^:/]*\*/,
  problem: 'has a wildcard in place of a host',
  hint: 'write one IP address or host name',
}

const notAHost: FormRule = {
  pattern: /[/@~]/,
  problem: 'is a URL or a path, but is used as a host',
  hint: 'write only the host',
  isFinal: true,
}

const hostPort: readonly FormRule[] = [
  // Anything without the shape of `host:port` is rejected by the setting's own validation.
  { ...notAHost, pattern: /^[^:/@~]*[/@~][^:]*:\w+$|^~[^:/]*$/, hint: 'write only the host and the port' },
  hostWildcard,
  ...placeholders,
]

/** Matches in the host and port of a URL. A `$` or `*` is ordinary in its password, path and query. */
const inHost = (source: string): string => String.raw`^\w+://(?:[^/?#]*@)?(?![^/?#]*@)[^/?#]*?(?:${source})`

const url: readonly FormRule[] = [
  { pattern: /^https?:\/\/https?:?\/\//i, problem: 'has two schemes', hint: 'remove one of them' },
  { ...hostWildcard, pattern: new RegExp(inHost(String.raw`\*|~`)) },
  { ...variable, pattern: new RegExp(String.raw`\$\{|[/=:]\$[A-Z_][A-Z\d_]+\b|${inHost(String.raw`\$`)}`) },
  { ...template, pattern: new RegExp(inHost(String.raw`\{\{`)) },
]

const prefixUrl: FormRule = {
  pattern: /^[a-z][\w+.-]*:\/\//i,
  problem: 'is a URL, but is used as a name or the start of one',
  hint: 'remove the scheme and the host',
  isFinal: true,
}

const prefixWildcard: FormRule = {
  pattern: star,
  problem: 'contains "*", which is no wildcard here',
  hint: 'end the prefix before the "*"; a prefix matches everything that starts with it',
}

const leadingSlash: FormRule = {
  pattern: /^\//,
  problem: 'starts with a slash, but keys do not',
  hint: 'remove the slash at the start',
}

/** The HTTP API redirects such a path to its clean form. */
const emptySegment: FormRule = {
  pattern: /\/\/|(?:^|\/)\.\.?\//,
  problem: 'contains "//", "./" or "../", which the HTTP API removes from a path',
  hint: 'separate the names with single slashes',
}

const keyName = [prefixUrl, emptySegment, ...placeholders]

const everyKey: FormRule = {
  pattern: /^[/*]+$/,
  problem: 'is only a slash or a wildcard, which does not stand for all keys',
  hint: 'write "" for all keys',
  isFinal: true,
}

/** Endpoints that have no paths below them. */
const wholeEndpoints = [
  'acl/(?:auth-methods|binding-rules|bootstrap|join-tokens|login|logout|policies|replication|roles|tokens)',
  'agent/(?:checks|host|leave|maintenance|members|monitor|plan|problems|reload|self|services|stop|version)',
  'agent/(?:check|service)/register',
  'catalog/(?:datacenters|deregister|nodes|register|services)',
  'changes|event/list|operator/keyring|session/(?:create|list)|snapshot|status/(?:leader|peers)|txn',
]

/** The rules of `args`, `command` and `join` apply to the program, and those of `listener` to each socket's path. */
export const rulesByForm: Readonly<Record<ValueForm, readonly FormRule[]>> = {
  file,
  path: localPath,
  args: program,
  command: program,
  join: file,
  listener: socket,
  dockerHost: url,
  host: [notAHost, hostWildcard, ...placeholders],
  address: [],
  locality: [],
  // A certificate may be issued for a name with a wildcard.
  serverName: [notAHost, ...placeholders],
  hostPort,
  grpcTarget: [
    ...hostPort,
    {
      pattern: /:\w+\/(?:\/|.+\/$)/,
      problem: 'has a stray slash, which becomes part of the name of the gRPC service',
      hint: 'keep only the slash between the port and the service',
    },
  ],
  url,
  endpointPrefix: [
    // Anything that does not start with a slash is rejected.
    { ...emptySegment, pattern: /^(?=\/).*\/\.{0,2}\// },
    { ...prefixWildcard, pattern: /^\/.*\*/ },
    {
      pattern: /^\/.*\?/,
      problem: 'has a query, but only the path of a request is compared',
      hint: 'remove the query',
    },
    {
      pattern: new RegExp(`^/v1/(?:${wholeEndpoints.join('|')})/$`),
      problem: 'ends in a slash, but the endpoint does not, so it is not blocked',
      hint: 'remove the slash at the end',
    },
    ...placeholders,
  ],
  keyPrefix: [everyKey, ...keyName, leadingSlash, prefixWildcard],
  // A leading slash is an error in a declaration, and a declared key may be named `*`.
  declaredKey: [
    ...keyName,
    { pattern: /[^/]\/$/, problem: 'ends in a slash, so it names a folder', hint: 'remove the slash at the end' },
  ],
  declaredPrefix: [...keyName, prefixWildcard],
  // A watch ignores a leading slash.
  watchedKey: [
    ...keyName,
    {
      pattern: new RegExp(`${star.source}|/$`),
      problem: 'has a wildcard or ends in a slash, but a watch of type "key" watches exactly one key',
      hint: 'name one key, or use a watch of type "keyprefix"',
    },
  ],
  watchedPrefix: [
    {
      ...everyKey,
      pattern: /^\/?\*+$/,
      problem: 'is only a wildcard, which does not stand for all keys',
      hint: 'write "/" for all keys',
    },
    ...keyName,
    prefixWildcard,
  ],
  // The keys of etcd may start with a slash.
  namePrefix: [prefixUrl, prefixWildcard, ...placeholders],
  metricsPrefix: [
    prefixUrl,
    {
      pattern: /[*/]|^\.|\.$/,
      problem: 'has a wildcard, a slash or a dot at one end, which becomes part of the name of every metric',
      hint: 'remove it; the agent adds a dot after the prefix',
    },
    ...placeholders,
  ],
}
