/** The store of a feed with a power cut at any moment, and with damage at any byte. */

import t from 'tap'
import { fromUtf8, utf8 } from '../../../../../protocol/base/bytes.ts'
import { Random } from '../../../../../sim/world/random.ts'
import { chooseSeeds, playSeeds } from '../../../../support/seeds.ts'
import { batchOf, entryOf, Machine, nameOf } from './machine.ts'

const OPTIONS = { bytesMax: 65_536 }

/**
 * Appends, keeps and saves at once, over many boots and kills, on a disk that fails at times.
 * @returns what went wrong.
 */
async function play(seed) {
  const pi = new Machine(seed)
  const random = new Random(seed)
  const faults = []
  const confirmed = { own: new Map(), copy: new Map(), state: 0 }
  let count = 0
  const textOf = () => String(++count).padEnd(random.pick([1, 100, 3_000]), '.')
  const repeat = async (act) => {
    for (;;) await act().catch(() => new Promise((done) => pi.lyre.clock.schedule(5, done)))
  }

  for (let life = 0; life < 8; life++) {
    const syncMs = random.pick([0, 0, 20])
    const store = await pi.open({ ...OPTIONS, syncMs })
    const state = await pi.wait(store.journal('state').load())
    if (Number(state ? fromUtf8(state) : 0) < confirmed.state) faults.push('a state is lost')

    for (const [kind, entries] of [
      ['own', confirmed.own],
      ['copy', confirmed.copy],
    ]) {
      const logs = store.logs().filter(({ isOwn }) => isOwn === (kind === 'own'))
      if (logs.length > 1) faults.push(`${logs.length} logs of ${kind}`)
      const found = new Map((await pi.readAll(logs[0]?.id ?? '')).map((e) => [e.number, e]))
      const [log] = store.logs().filter(({ id }) => id === logs[0]?.id)
      if (log?.damaged.length) faults.push(`holes in ${kind}`)
      const oldest = log?.ranges[0]?.first ?? 1
      for (const [number, { epoch, text }] of entries) {
        const entry = found.get(number)
        const isKept = number < oldest || (entry?.epoch === epoch && entry.text === text)
        if (!isKept) faults.push(`${kind} ${number} is lost`)
      }
    }

    const confirm = async (entries, number, entry) => {
      if (syncMs > 0) await store.sync()
      entries.set(number, entry)
    }
    const append = async () => {
      const text = textOf()
      const { epoch, number } = await store.append(entryOf(text))
      await confirm(confirmed.own, number, { epoch, text })
    }

    // The copy of a number is always the same, because a rejected one may have reached the disk.
    const keep = async () => {
      const first =
        (store
          .logs()
          .find(({ isOwn }) => !isOwn)
          ?.epochRanges.at(-1).last ?? 0) + 1
      const text = String(first).repeat(500)
      const batch = batchOf(first, [text])
      await store.keep(nameOf(1), 'barn', batch)
      await confirm(confirmed.copy, first, { epoch: batch.epoch, text })
    }

    const save = async () => {
      const number = ++count
      await store.journal('state').save(utf8(String(number)))
      confirmed.state = number
    }

    for (const act of [append, append, keep, save]) void repeat(act)
    for (const fault of [undefined, random.pick(['isFull', 'isBroken', 'isReadOnly']), undefined]) {
      if (fault) pi.disk[fault] = true
      await pi.simulation.run(random.between(0, 120_000) / 1_000)
      if (fault) pi.disk[fault] = false
    }
    pi.crash(random.pick(['power', 'power', 'kill']))
  }

  return { faults, count: confirmed.own.size }
}

t.test('what was confirmed survives a power cut at any moment', async (t) => {
  const seeds = chooseSeeds(15)
  let confirmedCount = 0
  await playSeeds(t, seeds, async (seed) => {
    const { faults, count } = await play(seed)
    confirmedCount += count
    return faults
  })
  t.ok(confirmedCount > 20 * seeds.length, 'entries were confirmed')
})

t.test('damage to any byte loses at most one entry, and says so', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('a')
  await pi.reopen()
  await pi.append('b', 'c')
  await pi.wait(pi.store.close())
  const [path] = pi.files()
  const whole = pi.disk.readFile(path)
  const snapshot = pi.disk.snapshot()
  const outcomes = new Set()
  for (let offset = 0; offset < whole.length; offset++) {
    pi.disk.restore(snapshot)
    pi.flip(path, offset)
    pi.problems.length = 0
    await pi.open()
    await pi.append('d')
    outcomes.add(`${(await pi.texts()).join('')} ${pi.problems.length}`)
    await pi.wait(pi.store.close())
  }
  t.same([...outcomes], ['abcd 0', 'bcd 1', 'acd 1', 'abd 2'])
})
