/** The guide's Compose file, with network namespaces in place of Docker's containers. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import type { Child } from '../support/child.ts'
import { type Machine, Network } from './network.ts'

const [, HELLO] = /```js\n(.*?)```/s.exec(readFileSync('docs/guide/getting-started.md', 'utf8'))
/** Containers start together, so neither may be in the group yet when the other one shouts. */
const GREETING = "await lyre.waitForPeers(1, { group: 'NEWS' }); lyre.shout('NEWS', 'hello')"
const [BRIDGED, PUBLISHED] = readFileSync('docs/guide/networks.md', 'utf8').match(/```yaml.*?```/gs)

/** Runs hello.mjs with the variables of a piece of the Compose file. */
function startHello(machine: Machine, name: string, yaml: string): Child {
  const variables = Array.from(yaml.matchAll(/(LYRE_\w+): (\S+)/g), ([, key, is]) => `${key}=${is}`)
  const source = HELLO + GREETING
  const program = [process.execPath, '--input-type=module', '--eval', source, 'hello.mjs', name]
  return machine.start('env', ...variables, ...program)
}

function getsAnswer(node: Child, from: string): Promise<unknown> {
  return node.heard.next('an answer', ({ text }) => text === `${from} whispers: got it`)
}

t.test('two containers on one bridge network talk', async (t) => {
  const network = new Network(t)
  const bridge = network.segment('compose')
  const [ada, bob] = ['ada', 'bob'].map((name, index) => {
    const container = network.machine(name)
    container.plug(bridge, { name: 'eth0', address: `172.18.0.${index + 2}/16` })
    return startHello(container, name, BRIDGED)
  })
  await t.resolves(Promise.all([getsAnswer(ada, 'bob'), getsAnswer(bob, 'ada')]))
})

t.test('a container with a published port talks to another machine', async (t) => {
  const network = new Network(t)
  const lan = network.segment('lan')
  const bridge = network.segment('compose')
  const host = network.machine('host')
  host.plug(lan, { name: 'eth0', address: '10.0.0.7/24' })
  host.plug(bridge, { name: 'docker0', address: '172.18.0.1/16' })
  const [, outer, inner] = /ports: \['(\d+):(\d+)'\]/.exec(PUBLISHED)
  const nat = (rule: string) => host.run('iptables', '-t', 'nat', '-A', ...rule.split(' '))
  nat('POSTROUTING -o eth0 -j MASQUERADE')
  nat(`PREROUTING -i eth0 -p tcp --dport ${outer} -j DNAT --to 172.18.0.2:${inner}`)
  host.run('sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward')

  const container = network.machine('container')
  container.plug(bridge, { name: 'eth0', address: '172.18.0.2/16' })
  container.run('ip', 'route', 'add', 'default', 'via', '172.18.0.1')
  const other = network.machine('other')
  other.plug(lan, { name: 'eth0', address: '10.0.0.5/24' })

  const bob = startHello(other, 'bob', 'LYRE_INTERFACE: eth0 LYRE_MAILBOX_PORT: 5681')
  const ada = startHello(container, 'ada', PUBLISHED)
  await t.resolves(Promise.all([getsAnswer(ada, 'bob'), getsAnswer(bob, 'ada')]))
})
