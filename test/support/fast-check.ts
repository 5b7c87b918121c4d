// fast-check with the seed of this test run. The lint lets no other file import the package.
import fc from 'fast-check'
import { testSeed } from './seeded.js'

fc.configureGlobal({ seed: testSeed })

export { default } from 'fast-check'
