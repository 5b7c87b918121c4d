// Run by tap before the tests (.taprc): the sources import src/generated, which is not in git.
import { generate } from '../generate.mjs'

await generate()
