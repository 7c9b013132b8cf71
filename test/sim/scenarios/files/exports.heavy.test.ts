/** What a check sees of the exports of a program file. */

import { types } from 'node:util'
import t from 'tap'
import { fault } from '../../../support/scenarios.ts'
import { playFile, writeProject } from './without-node.ts'

const MAIN = `import { createLyre } from 'lyre'
  export class Meter {
    static unitOf(meter) { return meter.#unit }
    #unit = 'W'
    watts = 7
    now() { return Date.now() }
    get time() { return Date.now() }
    describe(other) { return other.#unit }
  }
  export const now = () => Date.now()
  export const meter = new Meter()
  export const findMeter = () => meter
  export const site = Object.freeze({ meter, get last() { throw new Error('no reading yet') } })
  export const fixed = Object.defineProperty({ now }, 'meter', { value: meter })
  export const totals = { days: [{ watts: 7 }] }
  const meters = [new Meter(), new Meter()]
  export const rack = { meters, spare: meters[1], first: () => meters[0] }
  export const pump = { idle: now, step: now }
  export const lyre = createLyre()`

/** What a check reads from the exports of a program whose clock is an hour ahead. */
async function seenIn(t, read: (exports, running) => unknown): Promise<unknown> {
  let seen: unknown
  const more = ({ always, now }, ada) =>
    always('it is read', () => {
      if (now() > 2_000) seen ??= read(ada.running[0].exports, ada.running[0])
      return true
    })
  const schedule = [fault('clock', 1_000, 4_000, { byMs: 3_600_000 })]
  const { failure } = await playFile(writeProject(t, MAIN), { more, schedule })
  t.equal(failure, undefined)
  return seen
}

t.test("the methods and getters of exported objects read their program's clock", async (t) => {
  const leads = await seenIn(t, ({ now, meter, site, findMeter }) =>
    [now(), meter.now(), meter.time, site.meter.now(), findMeter().now()].map((time) =>
      Math.round((time - Date.now()) / 60_000),
    ),
  )
  t.strictSame(leads, [60, 60, 60, 60, 60])
})

t.test('an object is the same at each read, and on each way to it', async (t) => {
  const seen = await seenIn(t, ({ meter, site, findMeter, totals }, { exports }) => [
    ...[exports.meter, site.meter, findMeter()].map((one) => one === meter),
    exports.totals === totals,
  ])
  t.strictSame(seen, [true, true, true, true])
})

t.test('a check finds a member or a result in the array that holds it', async (t) => {
  const seen = await seenIn(t, ({ rack }) => [
    rack.meters.indexOf(rack.first()),
    rack.meters.indexOf(rack.spare),
    structuredClone([rack.spare]),
  ])
  t.strictSame(seen, [0, 1, [{ watts: 7 }]])
})

t.test('two fields of an object that hold the same function are equal', async (t) => {
  t.equal(await seenIn(t, ({ pump }) => pump.step === pump.idle), true)
})

t.test('plain data and nodes are not wrapped', async (t) => {
  const seen = await seenIn(t, ({ totals, lyre }) => [totals, lyre].map(types.isProxy))
  t.strictSame(seen, [false, false])
})

t.test('a wrapped object can be cloned, and has its private and fixed fields', async (t) => {
  const seen = await seenIn(t, ({ Meter, meter, fixed }) => [
    structuredClone(meter),
    meter.describe(meter),
    Meter.unitOf(meter),
    fixed.meter.watts,
  ])
  t.strictSame(seen, [{ watts: 7 }, 'W', 'W', 7])
})
