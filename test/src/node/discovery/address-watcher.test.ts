/** How a node notices that its addresses have changed, or that it has slept. */

import t from 'tap'
import type { Trace } from '../../../../protocol/peers/effects.ts'
import { NetworkError } from '../../../../src/errors.ts'
import type { NetworkInterface } from '../../../../src/host/host.ts'
import { AddressWatcher } from '../../../../src/node/discovery/address-watcher.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

function interfaceOf(name: string, address: string): NetworkInterface {
  const loopback = name === 'lo'
  const netmask = loopback ? '255.0.0.0' : '255.255.255.0'
  return { name, family: 'IPv4', address, netmask, loopback, broadcasts: true }
}

const LO = interfaceOf('lo', '127.0.0.1')
const ETH = interfaceOf('eth0', '10.0.0.1')
const WLAN = interfaceOf('wlan0', '10.0.1.1')

/** A watcher, and what it did to the inboxes. */
class Tested {
  readonly world = new World()
  readonly watcher: AddressWatcher
  readonly told: string[] = []
  /** Addresses at which no inbox can be opened. */
  readonly unusable = new Set<string>()
  readonly #open = new Set<string>()

  constructor(wanted: readonly string[] = []) {
    const mailboxPorts = { from: 0, to: 0 }
    const options = { interfaces: wanted, ipv6: undefined, mailboxPorts, advertise: undefined }
    this.watcher = new AddressWatcher(this.world.host(), options, {
      listen: async (address) => {
        if (this.unusable.has(address)) throw new NetworkError(`${address} cannot be had`)
        if (!this.#open.has(address)) this.told.push(`listen ${address}`)
        this.#open.add(address)
        return 7_000
      },
      unlisten: (address) => {
        if (this.#open.delete(address)) this.told.push(`unlisten ${address}`)
      },
      leave: (address) => {
        this.told.push(`leave ${address}`)
        this.#open.delete(address)
      },
    })
  }

  /**
   * Advances time, lets the watcher look, and follows any change.
   * @returns its actions and their result.
   */
  async after(ms: number, ...interfaces: readonly NetworkInterface[]) {
    this.world.interfaces = interfaces
    this.world.now += ms
    const checkResult = this.watcher.check(this.world.now)
    const move = checkResult?.mustFollow ? await this.watcher.follow() : undefined
    const told = this.told.splice(0)
    return { ...checkResult, ...move, told, endpoint: this.watcher.addressState.endpoint }
  }
}

async function opened(...interfaces: readonly NetworkInterface[]): Promise<Tested> {
  const tested = new Tested()
  tested.world.interfaces = interfaces
  await tested.watcher.open()
  tested.told.length = 0
  return tested
}

t.test('the interfaces are read every two seconds, and no change has no effect', async (t) => {
  const tested = await opened(LO, ETH)
  t.equal(tested.watcher.pollTimeout(), 2_000)
  const quiet = { sleptMs: 0, mustFollow: false, told: [], endpoint: 'tcp://10.0.0.1:7000' }
  t.match(await tested.after(1_799, LO), { mustFollow: undefined }, 'at most a tenth early')
  t.strictSame(await tested.after(1, LO, ETH), quiet)
  t.equal(tested.watcher.pollTimeout(), 3_800)
})

t.test('a sleep is noticed by the wall clock', async (t) => {
  const tested = await opened(LO, ETH)
  tested.world.wallAheadMs += 600_000
  t.match(await tested.after(2_000, LO, ETH), { sleptMs: 600_000, mustFollow: false })
  t.match(await tested.after(2_000, LO, ETH), { sleptMs: 0 }, 'once')
})

t.test('a process that did not run is noticed by a late timer', async (t) => {
  const tested = await opened(LO, ETH)
  t.match(await tested.after(42_000, LO, ETH), { sleptMs: 40_000, mustFollow: false })
  t.match(await tested.after(6_900, LO, ETH), { sleptMs: 0 }, 'one that was busy is no sleeper')
})

t.test('a clock set back, or a little ahead, is not taken for a sleep', async (t) => {
  const tested = await opened(LO, ETH)
  tested.world.wallAheadMs -= 3_600_000
  t.match(await tested.after(2_000, LO, ETH), { sleptMs: 0, mustFollow: false })
  tested.world.wallAheadMs += 4_000
  t.match(await tested.after(2_000, LO, ETH), { sleptMs: 0, mustFollow: false })
  tested.world.wallAheadMs += 3_600_000
  t.match(
    await tested.after(2_000, LO, ETH),
    { sleptMs: 3_600_000 },
    'nobody can tell that from one',
  )
})

t.test('changes of unused interfaces have no effect', async (t) => {
  const tested = await opened(LO, ETH)
  const docker = interfaceOf('docker0', '172.17.0.1')
  t.match(await tested.after(2_000, LO, ETH, docker), {
    mustFollow: true,
    isElsewhere: false,
    told: { length: 0 },
  })
  t.match(
    tested.watcher.addressState.choice.skipped,
    wholeList([{ name: 'docker0' }, { name: 'lo' }]),
  )
  t.match(await tested.after(2_000, LO, ETH), {
    isElsewhere: false,
    isBack: false,
    told: { length: 0 },
  })
})

const V6 = { family: 'IPv6', netmask: 'ffff:ffff:ffff:ffff::' } as const

t.test('an IPv6 interface has a global and a link-local address', async (t) => {
  const global = { ...interfaceOf('eth0', 'fd00:7::1'), ...V6 }
  const link = { ...interfaceOf('eth0', 'fe80::1%eth0'), ...V6 }
  const tested = await opened(LO, link)
  t.equal(tested.watcher.addressState.endpoint, 'tcp://[fe80::1]:7000', 'others are told no zone')
  t.match(
    tested.watcher.addressState.ownEndpoints,
    wholeList([{ endpoint: 'tcp://[fe80::1%eth0]:7000' }]),
  )

  t.match(await tested.after(2_000, LO, link, global), {
    told: wholeList(['listen fd00:7::1']),
    endpoint: 'tcp://[fd00:7::1]:7000',
  })

  t.match(await tested.after(2_000, LO), { endpoint: 'tcp://127.0.0.1:7000' }, 'its cable is out')
  const back = await tested.after(2_000, LO, link)
  t.match(
    back,
    { isBack: true, endpoint: 'tcp://[fe80::1]:7000' },
    'that of the link is back first',
  )
  t.strictSame(
    back.told,
    ['unlisten 127.0.0.1'],
    'it replaces loopback, and not the global address',
  )
  t.match(await tested.after(2_000, LO, link, global), {
    told: { length: 0 },
    isBack: true,
    endpoint: 'tcp://[fd00:7::1]:7000',
  })

  const newer = { ...global, address: 'fd00:7::2' }
  t.match(await tested.after(2_000, LO, link, newer, global), { isElsewhere: false }, 'it stays')
  t.match(await tested.after(2_000, LO, link, newer), {
    told: wholeList(['listen fd00:7::2', 'leave fd00:7::1']),
    endpoint: 'tcp://[fd00:7::2]:7000',
  })
})

t.test('an address that replaces another ends its connections at once', async (t) => {
  const tested = await opened(LO, ETH)
  t.match(await tested.after(2_000, LO, interfaceOf('eth0', '10.0.0.9')), {
    isElsewhere: true,
    isBack: false,
    failure: '',
    told: wholeList(['listen 10.0.0.9', 'leave 10.0.0.1']),
    endpoint: 'tcp://10.0.0.9:7000',
  })
})

t.test('a lost address is kept for a moment in case it returns', async (t) => {
  const tested = await opened(LO, ETH, WLAN)
  const gone = await tested.after(2_000, LO, ETH)
  t.match(gone, { isElsewhere: true, isBack: false, told: { length: 0 } })
  t.match(await tested.after(8_000, LO, ETH, WLAN), {
    isElsewhere: true,
    isBack: true,
    told: { length: 0 },
  })
  await tested.after(2_000, LO, ETH)
  t.match(await tested.after(9_999, LO, ETH), { told: { length: 0 } })
  const left = await tested.after(2_000, LO, ETH)
  t.match(
    left,
    { mustFollow: true, isElsewhere: false, told: wholeList(['leave 10.0.1.1']) },
    'not for ever',
  )
  t.match(await tested.after(2_000, LO, ETH, WLAN), {
    isBack: false,
    told: wholeList(['listen 10.0.1.1']),
  })
})

t.test('a node without any address keeps its last one', async (t) => {
  const tested = await opened(ETH)
  const nowhere = await tested.after(2_000)
  t.match(nowhere, { isElsewhere: false, failure: /no usable interface/, told: { length: 0 } })
  t.match(await tested.after(60_000), { told: { length: 0 }, endpoint: 'tcp://10.0.0.1:7000' })
  t.match(await tested.after(2_000, ETH), { isElsewhere: false, isBack: true, failure: '' })
  await tested.after(2_000)
  t.match(await tested.after(2_000, interfaceOf('eth0', '10.0.5.5')), {
    isElsewhere: true,
    told: wholeList(['listen 10.0.5.5', 'leave 10.0.0.1']),
  })
})

t.test('connections on loopback continue when a network appears', async (t) => {
  const tested = await opened(LO)
  t.match(await tested.after(2_000, LO, ETH), {
    told: wholeList(['listen 10.0.0.1', 'unlisten 127.0.0.1']),
  })
  t.match(await tested.after(2_000, LO), { told: wholeList(['listen 127.0.0.1']), isBack: false })
  t.match(await tested.after(2_000, LO, ETH), {
    told: wholeList(['unlisten 127.0.0.1']),
    isBack: true,
  })
})

t.test('an address that cannot be opened is tried again', async (t) => {
  const tested = await opened(LO, ETH)
  tested.unusable.add('10.0.1.1')
  t.match(await tested.after(2_000, LO, ETH, WLAN), { isElsewhere: false, told: { length: 0 } })
  const { skipped } = tested.watcher.addressState.choice
  t.match(skipped.at(-1), { name: 'wlan0', reason: '10.0.1.1 cannot be had' })
  t.match(await tested.after(2_000, LO, ETH, WLAN), { mustFollow: true, told: { length: 0 } })
  tested.unusable.clear()
  t.match(await tested.after(2_000, LO, ETH, WLAN), {
    isElsewhere: true,
    told: wholeList(['listen 10.0.1.1']),
  })
  t.match(await tested.after(2_000, LO, ETH, WLAN), { mustFollow: false })
})

t.test('without a usable address the node stays, and tries again', async (t) => {
  const tested = await opened(LO, ETH)
  const other = interfaceOf('eth0', '10.0.0.9')
  tested.unusable.add('10.0.0.9')
  t.match(await tested.after(2_000, LO, other), { failure: '10.0.0.9 cannot be had' })
  tested.unusable.clear()
  t.match(await tested.after(2_000, LO, other), { isElsewhere: true, failure: '' })
})

t.test('an unreadable list of interfaces is counted, without effect', async (t) => {
  const tested = await opened(LO, ETH)
  t.equal(tested.watcher.diagnostics().unlisted, undefined)
  tested.world.interfacesError = new NetworkError('EMFILE: too many open files')
  t.match(await tested.after(2_000), { mustFollow: false, told: { length: 0 } })
  t.match(await tested.after(2_000), { mustFollow: false, told: { length: 0 } })
  const code = 'files-exhausted'
  const unlisted = { count: 2, error: 'EMFILE: too many open files', code, msAgo: 0 }
  t.strictSame(tested.watcher.diagnostics().unlisted, unlisted)
  t.match(await tested.watcher.follow(), { isElsewhere: false, failure: '' })
  tested.world.interfacesError = undefined
  t.match(await tested.after(2_000, LO, ETH, WLAN), {
    mustFollow: true,
    told: wholeList(['listen 10.0.1.1']),
  })
})

t.test('a node with an address starts even if interfaces cannot be listed', async (t) => {
  const world = new World()
  world.interfacesError = new NetworkError('EAFNOSUPPORT')
  await t.rejects(instantNode({}, world.host()).start(), {
    message: /EAFNOSUPPORT: name an address/,
  })
  const lyre = instantNode({ interface: '127.0.0.1' }, world.host())
  await lyre.start()
  t.match(lyre.endpoint, /^tcp:\/\/127\.0\.0\.1:/)
  await lyre.stop()
})

t.test('a node uses loopback only while a program is there', async (t) => {
  const world = new World()
  world.interfaces = [LO, ETH, interfaceOf('docker0', '172.17.0.1')]
  const alice = instantNode({ name: 'alice' }, world.host())
  const used = () => alice.diagnostics().interface?.chosen.map(({ name }) => name)
  await alice.start()
  await world.advance(10_000)
  t.strictSame(used(), ['eth0'])
  const bob = instantNode({ name: 'bob', interface: '127.0.0.1' }, world.host())
  await bob.start()
  await world.advance(1_500)
  t.match(alice.peers(), wholeList([{ name: 'bob' }]))
  t.match(bob.peers(), wholeList([{ name: 'alice' }]))
  t.strictSame(used(), ['eth0', 'lo'])
  t.equal(alice.endpoint?.startsWith('tcp://10.0.0.1:'), true, 'others are told the same')
  await Promise.all([bob.stop(), world.advance(2_000)])
  await world.advance(40_000)
  t.strictSame(used(), ['eth0'])
})

t.test('a node finds a container on a network created later', async (t) => {
  const world = new World()
  world.interfaces = [LO, ETH]
  const alice = instantNode({ name: 'alice' }, world.host())
  await alice.start()
  await world.advance(10_000)
  world.interfaces = [LO, ETH, interfaceOf('br-0123456789ab', '172.18.0.1')]
  await world.advance(2_000)
  const bob = instantNode({ name: 'bob', interface: '172.18.0.1' }, world.host())
  await bob.start()
  await world.advance(1_500)
  t.match(alice.peers(), wholeList([{ name: 'bob' }]))
  await Promise.all([alice.stop(), bob.stop(), world.advance(2_000)])
})

t.test('the error for an interface that is not up names awaitInterface', async (t) => {
  for (const wanted of ['wlan0', 'wl*', '10.0.1.1', '10.0.1.0/24']) {
    await t.rejects(instantNode({ interface: wanted }, new World().host()).start(), {
      name: 'UsageError',
      message: /this machine has lo .* not up yet.* awaitInterface: true \(--await-interface\)/,
    })
  }
})

/** A node with `awaitInterface` for wlan0, on a machine without wlan0. */
function waiting() {
  const world = new World()
  const warnings: string[] = []
  const lyre = instantNode({ interface: 'wlan0', awaitInterface: true }, world.host())
  lyre.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  return { world, lyre, warnings }
}

t.test('a node can wait for its interface', async (t) => {
  const { world, lyre, warnings } = waiting()
  const started = lyre.start()
  await world.advance(60_000)
  t.equal(lyre.diagnostics().state, 'starting')
  t.match(
    warnings,
    wholeList([
      /^interface-awaited: .*address wlan0; this machine has lo .*; the node waits for it$/,
    ]),
  )
  t.equal(warnings.length, 1)
  world.interfaces = [LO, WLAN]
  await world.advance(2_000)
  await started
  t.match(lyre.endpoint, 'tcp://10.0.1.1:')
  await lyre.stop()
})

t.test('stop() and an aborted signal end the wait', async (t) => {
  const { world, lyre } = waiting()
  for (const isLate of [true, false]) {
    const started = lyre.start()
    if (isLate) await world.advance(5_000)
    const stopped = lyre.stop()
    await t.rejects(started, { name: 'UsageError', message: /stopped while it waited/ })
    await stopped
    t.equal(lyre.diagnostics().state, 'stopped')
  }

  for (const isLate of [true, false]) {
    const leaving = new AbortController()
    const reason = new Error('enough')
    if (!isLate) leaving.abort(reason)
    const started = lyre.start({ signal: leaving.signal })
    if (isLate) await world.advance(5_000)
    leaving.abort(reason)
    await t.rejects(started, reason)
  }
  t.equal(world.nextAt, Number.POSITIVE_INFINITY, 'no timer is left')

  world.interfaces = [LO, WLAN]
  await lyre.start()
  t.match(lyre.endpoint, 'tcp://10.0.1.1:', 'and the node can be started again')
  await lyre.stop()
})

/** Two nodes that have entered each other, and the traces of the first one. */
async function pair() {
  const world = new World()
  const traces: Trace[] = []
  const trace = (told: Trace) => traces.push(told)
  const alice = instantNode({ name: 'alice', trace, mdns: true }, world.host())
  const bob = instantNode({ name: 'bob' }, world.host())
  const told: string[] = []
  for (const lyre of [alice, bob]) {
    for (const type of ['evasive', 'silent', 'exit'] as const) {
      lyre.on(type, ({ peer }) => told.push(`${lyre.name} ${type} ${peer.name}`))
    }
  }
  await Promise.all([alice.start(), bob.start()])
  await world.advance(10_000)
  const woke = () => traces.filter(({ type }) => type === 'woke').map(({ reason }) => reason)
  return { world, alice, bob, told, woke }
}

t.test('after a sleep a node reopens its sockets and beacons at once', async (t) => {
  const { world, alice, told, woke } = await pair()
  const before = alice.diagnostics()
  world.wallAheadMs += 3_600_000
  await world.advance(2_000)
  t.strictSame(woke(), ['slept 3600000 ms'])
  const after = alice.diagnostics()
  t.equal(after.mdns?.[0]?.opened, (before.mdns?.[0]?.opened ?? 0) + 1)
  t.ok((after.beacon?.sent ?? 0) - (before.beacon?.sent ?? 0) >= 3, 'one more than each second')
  t.equal(after.connections, before.connections)
  await world.advance(60_000)
  t.strictSame(told, [], 'which does no harm where it was the clock that was set')
  t.strictSame(woke().length, 1)
})

t.test('a process that was suspended does not drop its peers', async (t) => {
  const { world, alice, told, woke } = await pair()
  world.now += 3_600_000
  await world.advance(0)
  await world.advance(1_000)
  t.match(woke()[0], /^slept 359\d{4} ms$/)
  t.strictSame(told, [])
  t.match(alice.peers(), wholeList([{ name: 'bob', state: 'entered' }]))
})

for (const [way, ours, theirs] of [
  ['beacons', {}, {}],
  ['beacons on a named interface', { interface: 'eth0' }, {}],
  ['a seed', { beacon: false, seeds: ['tcp://10.0.0.1:7100'] }, { mailboxPort: 7100 }],
  [
    'its own hub',
    { beacon: false, gossipBind: 'tcp://*:7200' },
    { gossipConnect: 'tcp://10.0.0.1:7200' },
  ],
]) {
  t.test(`a node without any interface starts, warns, and joins later by ${way}`, async (t) => {
    const world = new World()
    world.interfaces = []
    const alice = instantNode({ name: 'alice', ...ours }, world.host())
    const warnings = []
    alice.on('warning', ({ code }) => warnings.push(code))
    await alice.start()
    await alice.stop()
    await alice.start()
    t.strictSame(warnings, ['no-interface', 'no-interface'])
    alice.join('CHAT')
    await world.advance(60_000)
    t.match(alice.diagnostics(), { state: 'started', endpoint: 'tcp://0.0.0.0:0' })
    t.ok(alice.metrics())
    world.interfaces = [ETH]
    const bob = instantNode({ name: 'bob', ...theirs }, world.host())
    await bob.start()
    await world.advance(4_000)
    t.match(alice.endpoint, 'tcp://10.0.0.1:')
    t.match(
      bob.peers(),
      wholeList([{ name: 'alice', endpoint: alice.endpoint, groups: wholeList(['CHAT']) }]),
    )
    await Promise.all([alice.stop(), bob.stop(), world.advance(2_000)])
  })
}
