/**
 * The import rules of src/. Each entry is a module, and lists the other modules that it may import. A file belongs to
 * the longest entry that its path starts with. A module with an index.ts is imported through that file only.
 */
const fs = require('node:fs');

/** Leaf modules that every module outside lib/ may import. */
const shared = ['lib', 'lib/telemetry', 'version.ts', 'consul-version.ts', 'generated', 'model'];
const catalogWithAcls = ['catalog', 'policy', 'acl/store'];

const modules = {
  'cli': [
    'api-client',
    'app',
    'deploy',
    'deploy/copy',
    'consumers/watch',
    'consumers/template',
    'consumers/standalone',
    'migration',
    'migration/import',
    'backup',
    'checks',
    'config',
    'policy',
    'store/etcd/supervisor',
    'lib/tls',
  ],
  'app': [
    ...[
      'http',
      'dns',
      'consumers/watch',
      'consumers/exec',
      'consumers/template',
      'migration',
      'backup',
      'changes',
      'fleet',
      'deploy/gate',
      'deploy/manifest',
      'declared',
      'external-nodes',
      'setup',
      'agent',
      'auto-join',
      'cluster',
      'cluster/rpc',
      'checks',
      'checks/schema',
    ],
    ...['config', 'acl/auth', 'acl/replication', ...catalogWithAcls, 'store', 'store/etcd/supervisor', 'lib/tls'],
  ],
  'http': [
    ...['migration', 'backup', 'changes', 'agent', 'cluster', 'cluster/rpc', 'checks/schema', 'config'],
    ...['acl/auth', 'acl/replication', ...catalogWithAcls, 'lib/tls', 'lib/filter', 'auto-join', 'fleet'],
  ],
  'deploy': ['deploy/copy', 'consumers/template', 'config', 'checks/schema'],
  'deploy/copy': ['config'],
  'deploy/gate': ['fleet', 'config'],
  'deploy/manifest': ['config'],
  'dns': ['config', ...catalogWithAcls],
  'consumers/watch': ['config'],
  'consumers/template': ['consumers/watch', 'config', 'lib/go-template'],
  'consumers/standalone': ['consumers/template', 'consumers/watch', 'config'],
  'consumers/exec': ['catalog'],
  'migration': ['backup', 'config', 'acl/auth', 'acl/replication', ...catalogWithAcls, 'store', 'lib/tls'],
  'migration/import': ['migration', 'api-client', 'policy'],
  'api-client': [],
  'backup': ['config', 'catalog'],
  'changes': ['catalog'],
  'fleet': ['catalog'],
  'setup': ['agent', 'cluster', 'cluster/rpc', 'config', 'catalog', 'store/etcd/supervisor', 'lib/tls'],
  'external-nodes': ['declared', 'agent', 'checks', 'checks/schema', 'config', 'catalog'],
  'declared': ['config', 'acl/auth', ...catalogWithAcls],
  'agent': ['cluster', 'checks', 'checks/schema', 'config', 'catalog', 'policy'],
  'cluster': ['auto-join', 'cluster/rpc', ...catalogWithAcls, 'store', 'store/etcd/supervisor', 'lib/tls'],
  'cluster/rpc': ['cluster/timings.ts', 'lib/tls'],
  'checks': ['checks/schema', 'lib/tls'],
  'config': ['auto-join', 'checks/schema', 'policy', 'lib/tls', 'lib/go-template'],
  'checks/schema': [],
  'auto-join': ['lib/tls'],
  'acl/auth': [...catalogWithAcls, 'lib/filter'],
  'acl/replication': [...catalogWithAcls, 'store'],
  'acl/store': ['catalog', 'policy', 'store'],
  'catalog': ['checks/schema', 'policy', 'store'],
  'policy': [],
  'model': [],
  'store/etcd/supervisor': ['store', 'lib/tls'],
  'store': [],
  'lib/telemetry': ['lib'],
  'lib/tls': ['lib'],
  'lib/filter': ['lib'],
  'lib/go-template': ['lib'],
  'lib': [],
  // Runs in the browser, and knows the agent through its HTTP API only.
  'ui': ['model'],
};

/** Modules that may import another one's files directly. */
const friends = { 'catalog': ['acl/store', 'acl/replication'], 'acl/store': ['acl/replication'] };

/** The same within a module: a subfolder may import those listed for it. '.' stands for the module's own files. */
const subfolders = {
  app: {
    'lifecycle': ['.', 'roles', 'startup'],
    '.': ['roles', 'consumers', 'cluster', 'acl', 'problems', 'startup'],
    'roles': ['cluster', 'acl', 'problems', 'startup'],
    'consumers': ['acl', 'problems'],
    'cluster': ['acl', 'problems', 'startup'],
    'acl': ['problems', 'startup'],
    'problems': ['startup'],
    'startup': [],
  },
  cluster: {
    '.': [],
    'coordinates': ['.'],
    'events': ['.'],
    'enrollment': ['.'],
    'bootstrap': ['.'],
    'keyring': ['.', 'bootstrap', 'wan'],
    'membership': ['.', 'bootstrap'],
    'client': ['.', 'membership'],
    'denials': ['.', 'client'],
    'wan': ['.', 'coordinates'],
  },
  http: {
    '.': ['access', 'response', 'request', 'middleware', 'reads', 'serializers'],
    'access': ['.', 'request'],
    'request': [],
    'response': ['.', 'request'],
    'middleware': ['.', 'request', 'response'],
    'limits': ['.', 'access', 'response'],
    'serializers': ['.'],
    'reads': ['.', 'access', 'request', 'response', 'middleware', 'serializers'],
    'routes': ['.', 'access', 'request', 'response', 'middleware', 'reads', 'serializers'],
    'server': ['.', 'access', 'request', 'response', 'middleware', 'limits', 'reads', 'routes', 'serializers'],
  },
  config: {
    '.': ['read', 'complete', 'combine', 'disk', 'decide', 'resolve', 'private'],
    'read': ['.'],
    'complete': ['.', 'read'],
    'combine': ['.', 'read', 'complete'],
    'disk': ['.', 'read', 'resolve'],
    'decide': ['.', 'read', 'complete', 'combine', 'disk', 'resolve', 'private'],
    'resolve': ['.', 'read', 'complete', 'combine'],
    'report': ['.'],
    'plan': ['.', 'read', 'complete', 'combine', 'export'],
    'private': ['.', 'read'],
  },
};

/** A check kind's schema sits next to its runner, but belongs to the module below config/. */
const kindSchemas = 'kinds/[^/]+/[^/]*schema\\.ts$';

/** A pattern for the files of a module, without those of the modules nested in it. */
function filesOf(name) {
  if (name === 'checks/schema') return `^src/checks/(?:schema/|${kindSchemas})`;
  const nested = Object.keys(modules).flatMap(other =>
    other.startsWith(`${name}/`) ? `${other.slice(name.length + 1)}/` : [],
  );
  if (name === 'checks') nested.push(kindSchemas);
  return `^src/${name}(?:$|/${nested.length === 0 ? '' : `(?!${nested.join('|')})`})`;
}

const rule = (name, from, to, comment) => ({ name, severity: 'error', comment, from, to });

const importRules = Object.entries(modules).map(([name, allowed]) => {
  const others = /^(lib|ui)\b/.test(name) ? allowed : [...allowed, ...shared];
  const to = { path: '^src/', pathNot: [name, ...others].map(filesOf) };
  return rule(`${name}-imports`, { path: filesOf(name) }, to, `${name} may import: ${others.join(', ') || 'nothing'}`);
});

const indexRules = Object.keys(modules)
  .filter(name => fs.existsSync(`${__dirname}/src/${name}/index.ts`))
  .map(name =>
    rule(
      `${name}-index`,
      { path: '^src/', pathNot: [name, ...(friends[name] ?? [])].map(filesOf) },
      {
        path: filesOf(name),
        pathNot: [`^src/${name}/index\\.ts$`, '^src/store/data-format\\.ts$', '^src/cluster/timings\\.ts$'],
      },
      `import ${name} through its index.ts`,
    ),
  );

const subfolderRules = Object.entries(subfolders).flatMap(([name, inner]) => {
  const pattern = folder => (folder === '.' ? `^src/${name}/[^/]+$` : `^src/${name}/${folder}/`);
  return Object.entries(inner).map(([folder, allowed]) =>
    rule(
      `${name}/${folder}-imports`,
      { path: pattern(folder), pathNot: `^src/${name}/index\\.ts$` },
      { path: filesOf(name), pathNot: [folder, ...allowed].map(pattern) },
      `within ${name}, ${folder} may import: ${allowed.join(', ') || 'nothing'}`,
    ),
  );
});

/** Lets only the files that match `owner` import a package. */
const ownedBy = (name, owner, path) => rule(name, { path: '^src/', pathNot: owner }, { path });

module.exports = {
  forbidden: [
    rule('no-circular', {}, { circular: true }),
    rule('no-orphans', { orphan: true, pathNot: ['src/ui/main\\.tsx$', '\\.d\\.ts$'] }, {}),
    // The web UI is bundled with its dependencies.
    rule('not-to-dev-dep', { path: '^src', pathNot: '^src/ui/' }, { dependencyTypes: ['npm-dev'] }),
    ...importRules,
    ...indexRules,
    ...subfolderRules,
    rule('ui-imports-only-types', { path: '^src/ui/' }, { path: '^src/model/', dependencyTypesNot: ['type-only'] }),
    ownedBy('platform-index', '^src/lib/platform/', '^src/lib/platform/(?!index\\.ts$)'),
    ownedBy('lmdb-only-in-store', '^src/store/lmdb/', 'node_modules/lmdb'),
    ownedBy('chokidar-only-in-file-source', '^src/agent/sources/files/', 'node_modules/chokidar'),
    // spawn.ts hides the descriptors of native code from child processes. That does not concern the system's own tools.
    ownedBy('one-spawn', '^src/lib/(process/spawn\\.ts$|platform/)', '^(node:)?(child_process|cluster)$'),
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { extensions: ['.ts', '.tsx', '.js'] },
  },
};
