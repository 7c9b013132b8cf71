/** Multicast DNS across a router on which avahi repeats it. */

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { eventually } from '../support/heard.ts'
import { Network } from './network.ts'
import { meet } from './talker.ts'

function withoutAvahi(): string | false {
  try {
    execFileSync('which', ['avahi-daemon'])
    return false
  } catch {
    return 'it needs avahi, on Debian `apt-get install avahi-daemon`'
  }
}

/** Starts the reflector with a /run of its own, because another test runs avahi too. */
const REFLECTOR = `mount -t tmpfs none /run &&
printf '[server]\\nuse-ipv6=no\\nenable-dbus=no\\n[reflector]\\nenable-reflector=yes\\n' >/run/avahi.conf &&
echo 1 >/proc/sys/net/ipv4/ip_forward &&
exec avahi-daemon --no-drop-root --no-chroot --no-rlimits --debug -f /run/avahi.conf`

t.test(
  'nodes on both sides of a reflector meet (mdns.md 9)',
  { skip: withoutAvahi() },
  async (t) => {
    const network = new Network(t)
    const router = network.machine('router')
    const machines = []
    for (const side of [1, 2]) {
      const segment = network.segment(`side${side}`)
      router.plug(segment, { name: `eth${side}`, address: `10.${side}.0.1/24` })
      for (const host of [2, 3]) {
        const machine = network.machine(`m${side}${host}`)
        machine.plug(segment, { name: 'eth0', address: `10.${side}.0.${host}/24` })
        await machine.start('ip', 'route', 'add', 'default', 'via', `10.${side}.0.1`).exited
        machines.push(machine)
      }
    }

    const daemon = router.start('unshare', '--mount', 'sh', '-c', REFLECTOR)
    await eventually('avahi is up', () => daemon.errors.includes('Server startup complete'))

    const nodes = await Promise.all(
      machines.map((machine, index) =>
        machine.node({ name: `n${index}`, mdns: true, beacon: false }),
      ),
    )
    await meet(...nodes)
    t.pass('all four have met')

    // Avahi answers its questions from the cache.
    await meet(...nodes, await machines[0].node({ name: 'late', mdns: true, beacon: false }))
    t.pass('and so has a newcomer')
  },
)
