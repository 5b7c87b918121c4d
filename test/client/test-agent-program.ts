// Starts an agent for a test, and prints its address. With the argument "wait", it then waits to be killed.
import { startAgent } from '../../client/src/testing.js'

console.log((await startAgent()).httpAddress)
if (process.argv[2] === 'wait') process.stdin.resume()
