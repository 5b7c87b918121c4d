import t from 'tap'
import { onMachine, script, session } from './init-steps.js'

t.test('muster init secures an agent, which retains its data and its services', t =>
  onMachine(
    t,
    script('start && curl -sf -X PUT -d blue 127.0.0.1:8500/v1/kv/color && init && lookup > first-answer'),
    session(`$ cat code out first-answer
0
This agent is now a server at 10.0.0.1, with encryption and ACLs that deny by default.
Its settings, the encryption key and the management token are in .../conf/10-init.json5.
Back up that file, and the scheduled snapshots in .../data/snapshots.
Your commands to this agent use the copy of that token in .../.config/muster/tokens/....token.

To add 2 more servers, run one of these lines on each, before ... UTC:
  muster join muster1_server_...
  muster join muster1_server_...

To add client agents, run this line on each, before ... UTC:
  muster join muster1_client_...

For more join tokens, run "muster join-token create", with -server for a server.
10.0.0.1
$ timeout 60 sh -c 'until ls data/snapshots/*.snap; do sleep 0.1; done' 2> /dev/null
data/snapshots/...Z_n1_..._1.snap
$ muster snapshot inspect data/snapshots/*.snap | awk '$1 == "ACLToken" { print $2 }'
5
$ muster kv get color
blue
$ curl -s 127.0.0.1:8500/v1/kv/color
Permission denied
$ stat -c %a conf/10-init.json5 .config/muster/tokens/*; ls -A conf | xargs
600
600
10-init.json5 web.json5
$ grep -oE '"[^"]{36,}"' conf/10-init.json5 | grep -v snapshots | tr -d '"' > secrets; wc -l < secrets; cat log out err | grep -cFf secrets
5
0`),
  ),
)
