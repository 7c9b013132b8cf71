/** The recipe for clients that their access point isolates, with a real sshd. */

import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { createNetworkKey, type LyreOptions } from '../../src/index.ts'
import { newFolder } from '../support/folders.ts'
import { type Machine, Network } from './network.ts'
import { hearEachOther, meet, settle, type Talker, talk } from './talker.ts'

const RECIPE = readFileSync('examples/isolated-clients.md', 'utf8')
const SETTINGS = Array.from(RECIPE.matchAll(/`([A-Z]\w+\s\w+)`/g), ([, line]) => line)
const [LOOP] = RECIPE.match(/^while true.*/m)
const [HUB, CLIENT] = RECIPE.match(/^lyre chat .*/gm)

t.jobs = 2

/** The recipe is for the first client. The second has the next address and port. */
function forClient(line: string, index: number): string {
  return line.replaceAll('10.0.0.11', `10.0.0.${11 + index}`).replaceAll('5701', `${5701 + index}`)
}

function optionsOf(command: string): LyreOptions {
  const flag = (name: string) => new RegExp(`--${name} '?([^' ]+)`).exec(command)?.[1]
  return {
    interface: 'eth0',
    mailboxPort: Number(flag('mailbox-port')) || undefined,
    advertise: flag('advertise'),
    gossipBind: flag('gossip-bind'),
    gossipConnect: flag('gossip-connect'),
  }
}

/**
 * Starts sshd with keys of its own.
 * @returns the definition of a shell function `ssh` that logs in there.
 */
function startSshd(t: Test, hub: Machine): string {
  const folder = newFolder(t)
  for (const name of ['host', 'user']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, name)])
  }
  const login = [`HostKey ${folder}/host`, `AuthorizedKeysFile ${folder}/user.pub`]
  const lines = [...login, 'StrictModes no', 'PasswordAuthentication no', 'PidFile none']
  const config = [...lines, ...SETTINGS.map((line) => line.replace('\n', ' '))]
  writeFileSync(join(folder, 'config'), `${config.join('\n')}\n`)
  writeFileSync(join(folder, 'known'), `10.0.0.5 ${readFileSync(join(folder, 'host.pub'))}`)

  // This run has its own /run.
  mkdirSync('/run/sshd', { recursive: true })
  hub.startTree('/usr/sbin/sshd', '-D', '-e', '-f', join(folder, 'config'))
  const flags = `-F none -i ${folder}/user -o BatchMode=yes -o UserKnownHostsFile=${folder}/known`
  return `ssh() { command ssh ${flags} "$@"; }`
}

/** A hub and two clients that reach only the hub, each with the node of the recipe. */
async function createSite(t: Test, options: LyreOptions) {
  const network = new Network(t)
  const segment = network.segment('wifi')
  const hub = network.machine('hub')
  hub.plug(segment, { name: 'eth0', address: '10.0.0.5/24' })
  const ssh = startSshd(t, hub)

  const machines = ['ada', 'bob'].map((name) => network.machine(name))
  const links = machines.map((machine, index) =>
    machine.plug(segment, { name: 'eth0', address: `10.0.0.${11 + index}/24` }),
  )
  for (const link of links) link.isolate()
  const [center, ada, bob] = await Promise.all([
    hub.node({ ...optionsOf(HUB), ...options, name: 'hub' }),
    machines[0].node({ ...optionsOf(forClient(CLIENT, 0)), ...options, name: 'ada' }),
    machines[1].node({ ...optionsOf(forClient(CLIENT, 1)), ...options, name: 'bob' }),
  ])
  const openTunnels = (): void => {
    for (const [index, machine] of machines.entries()) {
      machine.startTree('sh', '-c', `${ssh}; ${forClient(LOOP, index)}`)
    }
  }
  return { hub, machines, center, ada, bob, openTunnels }
}

async function proveNothingLost(t: Test, ada: Talker, bob: Talker): Promise<void> {
  t.equal(await settle(t, ada, bob), 0)
  t.same([ada.story(bob), bob.story(ada)], [['enter'], ['enter']])
}

for (const kind of ['an open', 'a sealed']) {
  t.test(`isolated clients of ${kind} network talk through tunnels that break`, async (t) => {
    const networkKey = kind === 'a sealed' && (await createNetworkKey()).format()
    const { hub, machines, center, ada, bob, openTunnels } = await createSite(t, { networkKey })
    await Promise.all([meet(center, ada), meet(center, bob), ada.beacons(3)])
    t.same(await ada.peers(), ['hub'], 'without tunnels, a client meets only the hub')

    openTunnels()
    await meet(ada, bob)
    await talk(ada, bob)

    // Each login is a connection from a new port of the client.
    const logins = (): string[] => {
      const table = hub.run('ss', '-Htn', 'state', 'established', 'sport', '=', ':22')
      return table.match(/10\.0\.0\.1[12]:\d+/g) ?? []
    }
    const breakTunnels = async (how: () => void): Promise<void> => {
      await center.waits('both tunnels', () => logins().length === 2)
      const before = logins()
      how()
      const isNew = (): boolean => logins().filter((login) => !before.includes(login)).length === 2
      await center.waits('new tunnels', isNew)
      await hearEachOther(ada, bob)
    }
    await breakTunnels(() => {
      for (const machine of machines) machine.run('ss', '--kill', '--tcp', 'dport', '=', ':22')
    })
    await breakTunnels(() => {
      for (const login of logins()) {
        const [address, port] = login.split(':')
        hub.run(
          'iptables',
          '-A',
          'INPUT',
          '-s',
          address,
          '-p',
          'tcp',
          '--sport',
          port,
          '-j',
          'DROP',
        )
        hub.run(
          'iptables',
          '-A',
          'OUTPUT',
          '-d',
          address,
          '-p',
          'tcp',
          '--dport',
          port,
          '-j',
          'DROP',
        )
      }
    })
    await proveNothingLost(t, ada, bob)
  })
}
