/**
 * Six holders write a few keys while random faults hit them. Each third seed has a key for each
 * device, and revokes a writer.
 */

import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { Simulation } from '../../../../sim/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { VISITORS } from '../../../support/field.ts'

const MACHINES = ['a', 'b', 'c', 'd', 'e', 'f']
const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5']
const REVOKED = 'f'
const STEP_COUNT = 60
/** About what the steps take. */
const STORM_MS = 40_000
const REVOKE_STEP = 40
const FAULT_MAX_MS = 20_000
const YEAR_MS = 31_536_000_000
const EXPECTED = new Set(['ENOSPC', 'EROFS', 'ERR_LYRE_TIMEOUT', 'ERR_LYRE_MAP'])

/** Tells the writes of a storm apart, also their tombstones. */
const idOf = ({ key, writer, writtenAt }) => `${key} ${writer} ${writtenAt}`

export class Storm {
  /** How often each check had something to check. */
  counts = { stored: 0, confirmed: 0, expired: 0, stranded: 0 }
  #simulation
  #random
  #network
  #machines = MACHINES.map((name) => ({ name, lyre: undefined, map: undefined, stored: [] }))
  #writes = new Map()
  /**
   * The keys that the revoked writer has touched. Earlier entries may take the place of its own.
   */
  #tainted = new Set()
  #errors = []
  #frames = []
  #isCalm = false

  constructor(seed) {
    this.seed = seed
    this.#simulation = new Simulation({ seed, fidelity: seed % 3 === 0 ? 'wire' : 'message' })
    this.#random = this.#simulation.random
  }

  async play(field) {
    const simulation = this.#simulation
    try {
      if (this.seed % 3 === 0) await this.#makeDevices()
      for (const machine of this.#machines) this.#boot(machine)
      field.begin(simulation, {
        machines: MACHINES,
        stormMs: STORM_MS,
        visitor: (name) => ({ name, networkKey: this.#network?.networkKey }),
        visit: (lyre, random) => this.#visit(lyre, random),
      })

      const noise = await this.#startNoise()
      for (let step = 0; step < STEP_COUNT; step++) {
        await simulation.run(this.#pick([1, 5, 20, 300, 1_000, 3_000]))
        await this.#check()
        if (step === REVOKE_STEP && this.#network) await this.#revoke()
        const machine = this.#pick(this.#machines)
        if (this.#random.below(5) < 3) this.#watch(this.#write(machine))
        else this.#hit(machine, noise)
      }

      await this.#calm(field)
    } finally {
      await simulation.stop()
    }
  }

  #pick(items) {
    return items[this.#random.below(items.length)]
  }

  #watch(promise) {
    promise.catch((error) => EXPECTED.has(error.code) || this.#errors.push(error))
  }

  #node(name, options) {
    const networkKey = this.#network?.networkKey
    return this.#simulation.createLyre({ name, networkKey, ...options }, { machine: name })
  }

  async #makeDevices() {
    this.#network = await this.#simulation.createDevices()
    this.#network.allow('writer', 'write', 'doors/*')
    for (const name of [...MACHINES, 'noise', ...VISITORS])
      this.#network.admit(name, { roles: ['writer'] })
  }

  /** The writer is busy until then, so that some of its entries are the last ones of their keys. */
  async #revoke() {
    const writer = this.#machines.find(({ name }) => name === REVOKED)
    for (const _ of KEYS) {
      this.#watch(this.#write(writer))
      await this.#simulation.run(20)
    }
    this.owner = this.#node('laptop')
    await this.owner.start()
    this.#watch(devices(this.owner).revoke(REVOKED))
  }

  /** A node that repeats old messages of others, whole or cut. */
  async #startNoise() {
    const lyre = this.#node('noise')
    const channel = lyre.channel('lyre/maps/doors')
    channel.on('message', ({ content }) => content[0][1] === 2 && this.#frames.push(content[0]))
    await lyre.start()
    return channel
  }

  #boot(machine) {
    if (machine.lyre !== undefined) return
    const disk = this.#simulation.disk(machine.name)
    // A node needs a writable disk for its first start.
    if (!disk.paths().some((path) => path.startsWith('/state')))
      disk.isFull = disk.isReadOnly = false
    machine.lyre = this.#node(machine.name, { state: '/state' })
    machine.bootedAt = this.#simulation.now
    this.#noteWrongClocks()
    this.#watch(openMap(machine.lyre, 'doors').then((map) => Object.assign(machine, { map })))
  }

  /**
   * After a reboot, a holder cannot tell a clock that was set from the time that it was off. So it
   * may end an entry whose time has passed on that clock (maps.md 8.5).
   */
  #noteWrongClocks() {
    const { now } = this.#simulation
    for (const { lyre, bootedAt } of this.#machines) {
      for (const write of lyre === undefined ? [] : this.#writes.values()) {
        if (bootedAt >= write.at && lyre.clock.wall() >= write.wallEndsAt)
          write.endsAt = Math.min(write.endsAt, now)
      }
    }
  }

  #cut(machine) {
    if (machine.lyre !== undefined && this.#random.below(4) === 0) {
      this.#simulation.crash(machine.lyre, { by: 'kill' })
    } else this.#simulation.cutPower(machine.name)
    Object.assign(machine, { lyre: undefined, map: undefined })
    this.#simulation.schedule(this.#random.below(4_000), () => this.#boot(machine))
  }

  #hit(machine, noise) {
    const simulation = this.#simulation
    const disk = simulation.disk(machine.name)
    const forAWhile = (end) => simulation.schedule(this.#random.below(FAULT_MAX_MS), end)
    const replace = (change) => {
      this.#cut(machine)
      change()
      machine.stored = []
    }
    const file = () => disk.paths().find((path) => /maps\/doors.*v1$/.test(path))
    const fail = (fault) => {
      disk[fault] = true
      forAWhile(() => Object.assign(disk, { [fault]: false }))
    }

    this.#pick([
      () => this.#cut(machine),
      () => this.#machines.map((each) => this.#cut(each)),
      () => forAWhile(simulation.partition([[machine.name, this.#pick(MACHINES)]])),
      () => forAWhile(simulation.partition([[machine.name], [this.#other(machine).name]])),
      () => simulation.reset(machine.name, this.#other(machine).name),
      () => simulation.setWallClock(machine.name, this.#random.below(2 * YEAR_MS) - YEAR_MS),
      () => Object.assign(machine, { backup: disk.snapshot() }),
      () => machine.backup && replace(() => disk.restore(machine.backup)),
      () =>
        this.#network ||
        replace(() => disk.restore(simulation.disk(this.#other(machine).name).snapshot())),
      () => replace(() => file() && disk.damage(file())),
      () => fail('isFull'),
      () => fail('isReadOnly'),
      () => {
        const frame = this.#pick(this.#frames) ?? Uint8Array.of(1, 1)
        noise.shout(frame.slice(0, this.#pick([frame.length, this.#random.below(frame.length)])))
        noise.shout(
          Uint8Array.of(
            1,
            3 + this.#random.below(7),
            ...this.#random.bytes(this.#random.below(40)),
          ),
        )
      },
    ])()
  }

  #other(machine) {
    return this.#pick(this.#machines.filter((other) => other !== machine))
  }

  /**
   * Sets or deletes a key.
   * @returns the write, if there was one.
   */
  async #change({ lyre, map }, random) {
    const key = random.pick(KEYS)
    const before = (await map.review()).find((entry) => entry.key === key)
    const replaced = before && this.#writes.get(idOf(before))
    const writtenAt = Math.max(0, lyre.clock.wall())
    const id = idOf({ key, writer: lyre.name, writtenAt })
    const isDelete = random.below(3) === 0
    const expiresMs = random.pick([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 15_000])
    const at = this.#simulation.now
    const endsAt = isDelete ? 0 : at + expiresMs
    const replaces = replaced ? [replaced.id, ...replaced.replaces] : []
    const write = { key, id, at, endsAt, wallEndsAt: writtenAt + expiresMs, replaces }
    // A clock that stands before 1970 gives two writes the same id.
    if (this.#writes.has(id)) return undefined
    this.#writes.set(id, write)
    if (this.#network && lyre.name === REVOKED) this.#tainted.add(key)
    await (isDelete ? map.delete(key) : map.set(key, id, { expiresMs }))
    return write
  }

  async #write(machine) {
    const { map, stored } = machine
    const write = map && (await this.#change(machine, this.#random))
    if (write === undefined) return
    stored.push(write)
    this.counts.stored++
    const other = this.#other(machine)
    const there = other.stored
    await map.synced({ nodes: [other.name], timeoutMs: 5_000 })
    there.push(write)
    this.counts.confirmed++
    if (this.#random.below(3) === 0 && !this.#isCalm) this.#cut(other)
  }

  /** A visitor has no disk. It changes a key, and waits until one holder has stored that. */
  async #visit(lyre, random) {
    try {
      // Without findMs, it would meet the noise, which never answers, and be ended before the map
      // opens.
      const map = await openMap(lyre, 'doors', { memory: true, findMs: 3_000 })
      const write = await this.#change({ lyre, map }, random)
      if (write === undefined) return false
      const { name, stored } = random.pick(this.#machines)
      await map.synced({ nodes: [name], timeoutMs: 2_000 })
      stored.push(write)
      return true
    } catch (error) {
      if (EXPECTED.has(error.code)) return false
      throw error
    }
  }

  /** No node shows less than it has stored or confirmed, and nothing expires early. */
  async #check() {
    assert.deepEqual(this.#errors, [])
    this.#noteWrongClocks()
    for (const { name, map, stored } of this.#machines) {
      if (map === undefined) continue
      const entries = await map.review()
      for (const { key, id, replaces } of stored) {
        const entry = entries.find((each) => each.key === key)
        const isKept = entry !== undefined && !replaces.includes(idOf(entry))
        assert.ok(isKept || this.#tainted.has(key), `${name} has lost the write ${id}`)
      }
      for (const entry of entries.filter(({ value }) => value === undefined)) {
        const endsAt = this.#writes.get(idOf(entry))?.endsAt ?? 0
        assert.ok(endsAt <= this.#simulation.now + 1, `${idOf(entry)} has expired early at ${name}`)
        if (endsAt > 0) this.counts.expired++
      }
    }
  }

  async #calm(field) {
    const simulation = this.#simulation
    this.#isCalm = true
    field.calm()
    await simulation.run(FAULT_MAX_MS)
    const listed = this.#machines.filter(({ name }) => !this.#network || name !== REVOKED)
    const isPresent = ({ name, map }) =>
      map?.status().holders.length >= listed.length - (field.apart.includes(name) ? 2 : 1)
    const states = () => Promise.all(listed.map(({ map }) => map.review()))
    const agree = async () => {
      if (!listed.every(isPresent)) return false
      if (this.#network) await simulation.runUntil(this.#writeStrandedAgain())
      const [first, ...others] = await states()
      return others.every((state) => isDeepStrictEqual(state, first))
    }
    for (let count = 0; count < 24 && !listed.every(isPresent); count++) await simulation.run(5_000)
    // Holders that have met are current within a minute.
    for (let count = 0; count < 12 && !(await agree()); count++) await simulation.run(5_000)
    await this.#check()
    const [first, ...others] = await states()
    for (const state of others) assert.deepEqual(state, first)
  }

  async #writeStrandedAgain() {
    const map = await openMap(this.owner, 'doors', { memory: true })
    for (const { key, value, isAllowed } of await map.review()) {
      if (isAllowed) continue
      this.counts.stranded++
      await (value === undefined ? map.delete(key) : map.set(key, value))
    }
    await map.close()
  }
}
