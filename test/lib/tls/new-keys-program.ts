// Generates keys and reads them with calls that hold their lock, often enough for garbage collection to run during one.
// Prints the curves that it has seen.
import { newKey } from '../../../src/lib/tls/new-key.js'

const curves = new Set<string | undefined>()
for (let made = 0; made < 500; made++) {
  const key = newKey(made % 10 === 0 ? 'ed25519' : 'P-256')
  for (let read = 0; read < 20; read++) curves.add(key.export({ format: 'jwk' }).crv)
}
console.log([...curves].join(' '))
