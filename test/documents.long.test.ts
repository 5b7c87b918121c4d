// @requires root ip bash coreutils curl dig etcd haproxy openssl pgrep python3
import t from 'tap'
import { tutorials } from './support/documents.js'
import { runTutorial } from './support/shell-document.js'

t.test("the cluster tutorial's commands succeed and print the output shown", t => runTutorial(t, tutorials.cluster))
t.test("the load balancer tutorial's commands succeed and print the output shown", t =>
  runTutorial(t, tutorials.loadBalancer),
)
