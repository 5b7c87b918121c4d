// Requests each argument, `URL` or `URL#SERVERNAME`, and prints the body or the error. It then has nothing left to do.
import { Client } from '../../client/src/index.js'

const client = new Client({ onWarning: () => undefined })
for (const argument of process.argv.slice(2)) {
  const [url = '', servername] = argument.split('#')
  console.log(await client.fetch(url, { method: 'POST', servername }).then(response => response.text(), String))
}
