// Requests each argument, `URL` or `URL#SERVERNAME`, and prints the body or the error.
// It then has nothing to do but wait for the end of its input.
import { Client } from '../../client/src/index.js'

const client = new Client({
  onWarning: ({ message }) => {
    console.log(message)
  },
})
for (const argument of process.argv.slice(2)) {
  const [url = '', servername] = argument.split('#')
  console.log(await client.fetch(url, { method: 'POST', servername }).then(response => response.text(), String))
}
process.stdin.resume()
