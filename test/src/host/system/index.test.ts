/** The system host fulfils the contract of Host. */

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import os, { networkInterfaces } from 'node:os'
import { mock } from 'node:test'
import { getSystemErrorMap } from 'node:util'
import t from 'tap'
import { systemHost } from '../../../../src/host/system/index.ts'
import { type HostUnderTest, hostCompliance, pair } from '../../../compliance/host.ts'
import { freePort } from '../../../support/nodes.ts'
import { digest, pattern } from '../../../support/octets.ts'
import { IS_WINDOWS, LOOPBACK_BROADCAST } from '../../../support/platform.ts'
import { catchWarnings } from '../../../support/warnings.ts'

const HOST = {
  host: systemHost,
  address: '127.0.0.1',
  broadcast: LOOPBACK_BROADCAST,
  freePort,
}

/** The loopback address of IPv6, if this machine has one. */
const IPV6 = systemHost.interfaces().some(({ address }) => address === '::1') ? { ipv6: '::1' } : {}

t.test('the system host fulfils the contract of Host', (t) =>
  hostCompliance(t, {
    ...HOST,
    ...IPV6,
    async surfaced(t) {
      // The handlers of tap would report the error as a failure.
      const handlers = process.listeners('uncaughtException')
      process.removeAllListeners('uncaughtException')
      t.teardown(() => {
        for (const handler of handlers) process.on('uncaughtException', handler)
      })
      const [error] = await once(process, 'uncaughtException')
      return error
    },
  }),
)

t.test('the clock runs while a test framework replaces timers', async (t) => {
  // Node.js 20 and 22 warn that these timers are experimental.
  catchWarnings(t)
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate', 'Date'] })
  t.teardown(() => mock.timers.reset())
  const { clock } = systemHost
  t.equal(Date.now(), 0)
  t.ok(clock.wall() > 0)
  const beganAt = clock.now()
  await new Promise<void>((resolve) => clock.timer(resolve).set(beganAt + 2))
  t.ok(clock.now() > beganAt)
  await new Promise<void>((resolve) => clock.defer(resolve))
  await new Promise<void>((resolve) => clock.gather(resolve, () => 1))
})

t.test('the clock runs if performance was replaced before Lyre was loaded', async (t) => {
  // Jest replaces `performance` in each file with `fakeTimers: { enableGlobally: true }`.
  t.intercept(globalThis, 'performance', { value: { now: () => 0 }, configurable: true })
  // The query loads the module again. t.mockImport() never returns on Node.js 22 with tsx.
  const { systemTimers } = await import('../../../../src/host/system/timers.ts?again')
  t.not(systemTimers.now, systemHost.clock.now)
  t.ok(systemTimers.now() > 0)
})

t.test('loopback has broadcast, except on macOS and the BSDs', async (t) => {
  const descriptor = Object.getOwnPropertyDescriptor(process, 'platform')
  t.teardown(() => Object.defineProperty(process, 'platform', descriptor ?? {}))
  for (const [platform, broadcasts] of [
    ['linux', true],
    ['android', true],
    ['win32', true],
    ['darwin', false],
    ['freebsd', false],
    ['netbsd', false],
    ['openbsd', false],
  ] as const) {
    Object.defineProperty(process, 'platform', { ...descriptor, value: platform })
    const found = systemHost.interfaces()
    t.ok(found.some(({ loopback }) => loopback))
    for (const one of found) {
      const isLinux = platform === 'linux' || platform === 'android'
      const has = one.family === 'IPv4' ? broadcasts : !isLinux
      t.equal(one.broadcasts, !one.loopback || has, `${platform} ${one.address}`)
    }
  }
})

t.test('a refused list of interfaces is a NetworkError with the code', async (t) => {
  const { networkInterfaces } = os
  t.teardown(() => {
    os.networkInterfaces = networkInterfaces
    syncBuiltinESMExports()
  })
  // The number of an error depends on the system.
  const [negative] = [...getSystemErrorMap()].find(([, [name]]) => name === 'EMFILE')
  const errno = -negative
  for (const [cause, message] of [
    [Object.assign(new Error(`Unknown system error ${errno}`), { errno }), /interfaces: EMFILE$/],
    [new Error('Access is denied'), /interfaces: Access is denied$/],
  ] as const) {
    os.networkInterfaces = () => {
      throw cause
    }
    syncBuiltinESMExports()
    t.throws(() => systemHost.interfaces(), { name: 'NetworkError', message, cause })
  }
})

t.test('a link-local IPv6 address has the zone of its interface', async (t) => {
  const listed = Object.entries(networkInterfaces()).flatMap(([name, found = []]) =>
    found.map(({ address, scopeid }) =>
      address.startsWith('fe80:') ? `${address}%${IS_WINDOWS ? scopeid : name}` : address,
    ),
  )
  const found = systemHost.interfaces()
  t.same(found.map(({ address }) => address).sort(), listed.sort())
  for (const { name, family, zone } of found) {
    if (family === 'IPv4') t.equal(zone, undefined)
    else if (IS_WINDOWS) t.match(zone, /^\d+$/)
    else t.equal(zone, name)
  }
})

t.test('a subscriber of a channel gets what is published later', async (t) => {
  const { channels } = systemHost
  const heard: unknown[] = []
  const hear = (message: unknown) => void heard.push(message)
  t.notOk(channels.hasSubscribers('lyre:enter'))
  channels.publish('lyre:enter', 'unheard')
  subscribe('lyre:enter', hear)
  t.ok(channels.hasSubscribers('lyre:enter'))
  t.notOk(channels.hasSubscribers('lyre:exit'))
  channels.publish('lyre:enter', 'heard')
  unsubscribe('lyre:enter', hear)
  t.notOk(channels.hasSubscribers('lyre:enter'))
  t.same(heard, ['heard'])
})

t.test('both sides can choose where data is written after the first read', async (t) => {
  const subject: HostUnderTest = { ...HOST, surfaced: () => Promise.reject(new Error('nothing')) }
  for (const way of ['filled', 'received'] as const) {
    const { dialled, accepted } = await pair(t, { ...subject, way })
    for (const [from, to] of [
      [dialled, accepted],
      [accepted, dialled],
    ] as const) {
      from.stream.write(Uint8Array.of(0))
      await to.received(1)
      from.stream.write(pattern(1_000_000).subarray(1))
      t.equal(digest(await to.received(1_000_000)), digest(pattern(1_000_000)), way)
      if (way === 'filled') t.ok(to.filledBytes > 800_000, `${to.filledBytes} octets`)
      else t.equal(to.filledBytes, 0)
    }
  }
})

t.test('small writes do not wait for an answer to earlier ones', async (t) => {
  const { setNoDelay } = Socket.prototype
  const told = new Set<Socket>()
  Socket.prototype.setNoDelay = function (this: Socket, isOff) {
    if (isOff === true) told.add(this)
    return setNoDelay.call(this, isOff)
  }
  t.teardown(() => {
    Socket.prototype.setNoDelay = setNoDelay
  })
  const subject: HostUnderTest = { ...HOST, surfaced: () => Promise.reject(new Error('nothing')) }
  await pair(t, { ...subject, way: 'filled' })
  t.equal(told.size, 2, 'the dialled socket and the accepted one')
})

const KEEPS_INPUT = { skip: IS_WINDOWS && 'Windows drops unread bytes at a reset' }

t.test('a failed write loses no bytes of a paused stream', KEEPS_INPUT, async (t) => {
  const { dialled, accepted } = await pair(t, HOST)
  accepted.stream.pause()
  dialled.stream.write(pattern(1_000))
  dialled.stream.destroy()
  await dialled.heard.next('its close', (line) => line.startsWith('close'))

  // The first write causes a reset, and a later one fails.
  for (let count = 0; count < 10; count++) {
    accepted.stream.write(Uint8Array.of(1))
    await new Promise<void>((resolve) => systemHost.clock.defer(resolve))
  }
  accepted.stream.resume()
  await accepted.heard.next('its close', (line) => line.startsWith('close'))
  t.equal(accepted.receivedBytes, 1_000)
})

t.test('gather() does not wait for slow turns', async (t) => {
  const { gather, now } = systemHost.clock
  let amount = 0
  let turnCount = 0
  const spin = (ms: number) => {
    for (const end = now() + ms; now() < end; );
  }

  const turnsOf = (ms: number) =>
    new Promise<number>((resolve) => {
      let isOver = false
      const turn = () => {
        if (isOver) return
        turnCount++
        amount++
        spin(ms)
        setImmediate(turn)
      }

      turnCount = 0
      gather(
        () => {
          isOver = true
          resolve(turnCount)
        },
        () => amount,
      )
      setImmediate(turn)
    })

  for (let round = 0; round < 50; round++) await turnsOf(0)
  for (let round = 0; round < 50; round++) {
    const count = await turnsOf(1)
    if (count > 2) t.fail(`it waited for ${count} turns of a millisecond`)
  }
  t.pass('each was called in the turn that came next, or one later')
})
