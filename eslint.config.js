import js from '@eslint/js'
import tseslint from 'typescript-eslint'
import { wordList } from './tools/word-list.mjs'

const tapCall = names => `CallExpression[callee.object.name='t'][callee.property.name=/^(${names})$/]`
const withPattern =
  'match|matchStrict|notMatch|notMatchStrict|has|hasStrict|notHas|notHasStrict|resolveMatch|rejects|throws'

/** Selects `node` as the pattern (second argument) of the named tap assertions, or as a value nested in it. */
function inPattern(names, node) {
  const pattern = `${tapCall(names)} > .arguments:nth-child(2)`
  const nested = `${pattern}:matches(ArrayExpression, ObjectExpression)`
  return `${pattern}${node}, ${nested} ${node}:matches(.value, .elements)`
}

/** tap assertions that accept more than they appear to. */
const looseAssertions = [
  {
    selector: tapCall('same|notSame|has|notHas'),
    message: 'This assertion coerces types ("80" equals 80). Use strictSame, strictNotSame, hasStrict or notHasStrict.',
  },
  {
    selector: inPattern(withPattern, "[type='ArrayExpression'][elements.length=0]"),
    message: '[] matches any array. Use t.strictSame, EmptyArray of test/support/empty.ts, or Array for any array.',
  },
  {
    selector: inPattern(withPattern, "[type='ObjectExpression'][properties.length=0]"),
    message: '{} matches any object. Use t.strictSame, EmptyObject of test/support/empty.ts, or Object for any object.',
  },
  {
    selector: inPattern('match|notMatch', "[type='Literal'][value='']"),
    message: "'' also matches 0 and false. Use t.equal, t.not or t.matchStrict.",
  },
]

/** A sum, difference or comparison with the time of day. */
const wallClockArithmetic = {
  selector:
    "BinaryExpression[operator=/^[-+<>]/] > CallExpression[callee.property.name='now']:matches([callee.object.name=/^(Date|clock)$/], [callee.object.property.name='clock'])",
  message: 'The wall clock can jump, and differs between machines. Measure with clock.monotonic().',
}

const packedSpread = {
  selector: 'ObjectExpression > SpreadElement > ObjectExpression',
  message: 'List the properties themselves. If the function gets too long, split it by its jobs.',
}

const packedDeclaration = {
  selector:
    "VariableDeclarator[id.type='ArrayPattern'] > :matches(ArrayExpression:not(:has(> SpreadElement)), TSAsExpression[expression.type='ArrayExpression'])",
  message: 'Write one declaration for each variable.',
}

const packedCode = [packedSpread, packedDeclaration]

const dnsTerms = ['answer', 'answers', 'answered', 'question', 'questions', 'authority', 'authorities']

// The rules that need types are in .oxlintrc.json.
export default tseslint.config(
  {
    ignores: [
      'dist/',
      'client/dist/',
      'build/',
      'src/generated/',
      'node_modules/',
      '.tap/',
      'coverage/',
      'site/dist/',
      'site/.vitepress/cache/',
      'test/conformance/',
      'test/fixtures/',
    ],
  },
  js.configs.recommended,
  { plugins: { muster: { rules: { 'word-list': wordList } } }, rules: { 'muster/word-list': 'error' } },
  // Tests and benchmarks of any part may query DNS.
  {
    files: ['src/dns/**', 'src/lib/net/name-servers.ts', 'test/**', 'bench/**'],
    rules: { 'muster/word-list': ['error', { allow: dnsTerms }] },
  },
  {
    files: ['test/system/{drill,history}/**'],
    rules: { 'muster/word-list': ['error', { allow: [...dnsTerms, 'fault', 'faults'] }] },
  },
  {
    files: ['**/*.{ts,tsx}'],
    extends: [...tseslint.configs.recommended, ...tseslint.configs.stylistic],
    rules: {
      'max-lines': ['error', { max: 400 }],
      // The formatter limits the length of code. Long texts stay in one piece, so that they can be searched for.
      'max-len': [
        'error',
        { code: 120, ignoreStrings: true, ignoreTemplateLiterals: true, ignoreRegExpLiterals: true, ignoreUrls: true },
      ],
      'max-lines-per-function': ['error', { max: 60, skipComments: true, skipBlankLines: true }],
      'no-restricted-syntax': ['error', ...packedCode],
      'eqeqeq': 'error',
      'no-console': 'error',
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/consistent-type-definitions': 'off',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
    },
  },
  {
    files: ['src/**/*.ts'],
    ignores: ['src/lib/tls/new-key.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          name: 'node:crypto',
          importNames: ['generateKeyPair', 'generateKeyPairSync'],
          message: 'Use newKey of src/lib/tls: a generated key object can hang the process.',
        },
      ],
    },
  },
  {
    files: ['src/**/*.ts'],
    ignores: ['src/lib/platform/index.ts'],
    rules: {
      'no-restricted-properties': [
        'error',
        { object: 'process', property: 'platform', message: 'Add what differs to src/lib/platform.' },
        { property: 'remoteAddress', message: 'Use peerAddress of src/lib/net/listen.ts.' },
      ],
    },
  },
  {
    files: ['{src,client/src}/**/*.ts'],
    ignores: [
      // Expiry dates of tokens and certificates.
      'src/acl/store/reaper.ts',
      'src/cluster/client/token-resolver.ts',
      'src/{app/cluster,cli/doctor}/certificates.ts',
      'src/lib/{text/pem-certificates,tls/file-identity}.ts',
      'src/store/etcd/supervisor/peers/peer-credentials.ts',
      // Ages and deadlines from before a restart.
      'src/changes/{change-log,files,reader}.ts',
      'src/agent/{agent,reconcile/record-store}.ts',
      'src/backup/schedule/snapshot-schedule.ts',
      'src/checks/kinds/ttl/runner.ts',
      'src/cluster/client/views/persisted-views.ts',
      'src/consumers/template/source-writers.ts',
      // Times that are only displayed.
      'src/app/problems/*.ts',
    ],
    rules: { 'no-restricted-syntax': ['error', ...packedCode, wallClockArithmetic] },
  },
  {
    // Wiring is easiest to follow in one piece, in the order in which the components start.
    files: ['src/app/roles/*-{role,server}.ts', 'src/config/resolve/stated.ts', 'src/http/server/server.ts'],
    rules: { 'max-lines-per-function': 'off' },
  },
  {
    // A test describes a story from start to end; cutting it into pieces hides the order.
    files: ['test/**/*.ts', 'bench/**/*.ts'],
    rules: {
      'max-lines': ['error', { max: 520 }],
      'max-lines-per-function': 'off',
      'no-console': 'off',
      'no-restricted-syntax': ['error', ...packedCode, ...looseAssertions],
    },
  },
  {
    // A commit passes or fails by itself. Only addresses must differ between the processes of a run.
    files: ['test/**/*.ts'],
    ignores: ['test/support/{fast-check,loopback-address}.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        { name: 'fast-check', message: 'Import test/support/fast-check.ts, which sets the seed.' },
        { name: 'node:crypto', importNames: ['randomInt'], message: 'Use newRandom of test/support/seeded.ts.' },
      ],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Use newRandom of test/support/seeded.ts.' },
        {
          property: 'testdir',
          message: 'Use temporaryDirectory of test/support: tap can remove a testdir before it runs the teardowns.',
        },
      ],
    },
  },
  {
    files: ['{tools,site}/**/*.{mjs,cjs}', '*.js', '*.cjs'],
    languageOptions: {
      globals: {
        process: 'readonly',
        console: 'readonly',
        URL: 'readonly',
        Buffer: 'readonly',
        module: 'writable',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
        performance: 'readonly',
        fetch: 'readonly',
      },
    },
    rules: { 'no-restricted-syntax': ['error', ...packedCode] },
  },
)
