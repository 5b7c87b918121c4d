// @requires root ip unshare curl dig
import t from 'tap'
import { runBlocks } from '../../support/shell-document.js'

const step = (language: string, text: string) => ({ language, text, line: 0, where: text.slice(0, 40) })
const script = (text: string) => step('sh', text)
const session = (text: string) => step('console', text)
const start = (flags: string) => script(`muster agent -dev ${flags} > log 2>&1 &\nmuster ready -wait=60s`)
const stop = script('muster leave; wait')

const before = `
# Prints the response code, or nothing. dig ignores an answer from another address.
status() { dig +tries=1 +time=1 -p 8600 consul.service.consul "$@" | grep -o NOERROR; }
udp() { echo $(for address; do status -b $(case $address in *:*) echo ::1;; *) echo 127.0.0.1;; esac) @$address; done); }
# Prints which of the ports accept connections at an address.
ports() { echo open $(for port in 8301 8302 8500 8600; do (: < /dev/tcp/$1/$port) 2> /dev/null && echo $port; done); }
problems() { echo problems $(curl -s 127.0.0.1:8500/v1/agent/problems | tr -d ' ' | grep -o '"Code":"[a-z-]*"'); }
ip link add eth0 type veth peer name other && ip link set eth0 up && ip link set other up
ip address add 10.0.0.1/24 dev eth0 && ip address add fd00::1/64 dev eth0 nodad`

t.test('on a wildcard, a UDP answer comes from the address that was queried, whenever that appeared', t =>
  runBlocks(t, {
    before,
    blocks: [
      start('-client=::'),
      session('$ udp 127.0.0.1 10.0.0.1 ::1 fd00::1\nNOERROR NOERROR NOERROR NOERROR\n'),
      // A floating address, a tentative one, and those of an interface without carrier and of one that is down.
      script(`ip address add 10.0.0.100/32 dev eth0 && ip address add fd00::100/64 dev eth0
ip link add idle type veth peer name down && ip link set idle up
ip address add 172.17.0.1/16 dev idle && ip address add fd17::1/64 dev idle nodad
ip address add 169.254.20.10/32 dev down`),
      session(`$ udp 10.0.0.100 fd00::100 172.17.0.1 fd17::1 169.254.20.10
NOERROR NOERROR NOERROR NOERROR NOERROR
`),
      script('ip address add fe80::53/64 dev eth0 nodad && ip address delete 10.0.0.100/32 dev eth0'),
      session(`$ status @fe80::53%other
NOERROR
$ ss -Hlun src 10.0.0.100 | wc -l
0
$ problems
problems
`),
      script('for i in $(seq 600); do echo address add fd01::$i/128 dev eth0 nodad; done | ip -batch -'),
      session('$ problems; udp 127.0.0.1 10.0.0.1\nproblems "Code":"not-listening"\nNOERROR NOERROR\n'),
    ],
  }),
)

t.test('0.0.0.0 includes IPv6 only beside :: or with an advertised IPv6 address', t =>
  runBlocks(t, {
    before,
    blocks: [
      start('-client=0.0.0.0 -bind=0.0.0.0'),
      session('$ ports 10.0.0.1; ports fd00::1; udp 10.0.0.1 fd00::1\nopen 8301 8302 8500 8600\nopen\nNOERROR\n'),
      stop,
      ...[
        '-client=0.0.0.0 -bind=0.0.0.0 -advertise=fd00::1',
        '-client="0.0.0.0 ::" -bind=:: -advertise=10.0.0.1',
      ].flatMap(flags => [
        start(flags),
        session(`$ ports 10.0.0.1; ports fd00::1; udp 10.0.0.1 fd00::1; problems
open 8301 8302 8500 8600
open 8301 8302 8500 8600
NOERROR NOERROR
problems
`),
        stop,
      ]),
      start('-bind=10.0.0.1 -advertise=fd00::1'),
      session(`$ problems; grep -c 'advertises the IPv6 address' log\nproblems "Code":"address-family"\n1\n`),
    ],
  }),
)

t.test(':: serves IPv4 on a machine on which IPv6 is disabled', t =>
  runBlocks(t, {
    before: `${before}\necho 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6`,
    blocks: [
      start('-client=:: -bind=:: -advertise=10.0.0.1'),
      session('$ ports 10.0.0.1; udp 10.0.0.1; problems\nopen 8301 8302 8500 8600\nNOERROR\nproblems\n'),
      stop,
      start('-client=0.0.0.0 -bind=0.0.0.0 -advertise=fd00::1'),
      session('$ problems\nproblems "Code":"address-family"\n'),
    ],
  }),
)
