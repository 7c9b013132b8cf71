/** Senders that wait lose nothing, and programs that wait for each other go on (links.md 8). */

import t from 'tap'
import { startNodes } from '../../../support/simulation.ts'

/** A reader is behind at 10 messages. */
const limits = { eventsMax: 40 }

/** Each program is in the group of its name. */
async function begin(t, ...names) {
  const options = names.map((name) => ({ name, group: name, limits }))
  const { simulation, nodes } = await startNodes(t, ...options)
  await simulation.run(3_000)
  const seen = { missedCount: 0, pauseMs: 0, backlogMax: 0, lastAt: simulation.now }

  const programs = nodes.map((lyre) => {
    const program = { lyre, count: 0, sentCount: 0 }
    program.send = async (group, hops = 0, bytes = 1) => {
      lyre.shout(group, new Uint8Array(bytes).fill(hops))
      program.sentCount++
      if (lyre.congested({ group })) await lyre.drained({ group })
    }
    program.flood = async (group, count, hops = 0, bytes = 1) => {
      for (let index = 0; index < count; index++) {
        await program.send(group, hops, bytes)
        await simulation.sleep(1)
      }
    }

    const take = (handle, { content: [[hops]] }) => {
      program.count++
      seen.pauseMs = Math.max(seen.pauseMs, simulation.now - seen.lastAt)
      seen.lastAt = simulation.now
      return handle(hops)
    }
    program.loop = async (handle) => {
      const events = lyre.events()
      for await (const event of events) {
        seen.backlogMax = Math.max(seen.backlogMax, events.length)
        if (event.type === 'overrun') seen.missedCount += event.count
        if (event.type === 'shout') await take(handle, event)
      }
    }
    program.listen = (handle) => void lyre.on('shout', (event) => take(handle, event))
    return program
  })
  const until = (isDone) => simulation.runUntil(isDone, { timeoutMs: 600_000 })
  return { simulation, programs, seen, until }
}

for (const read of ['loop', 'listen']) {
  t.test(`a pipeline whose relay uses ${read}() loses nothing`, async (t) => {
    const { simulation, programs, seen, until } = await begin(t, 'source', 'relay', 'sink')
    const [source, relay, sink] = programs
    void relay[read](() => relay.send('sink'))
    void sink.loop(() => simulation.sleep(100))
    void source.flood('relay', 500)
    await until(() => sink.count + seen.missedCount === 500)
    t.equal(seen.missedCount, 0)
  })

  for (const size of [2, 3]) {
    t.test(`a ring of ${size} with ${read}() stands still for about a second`, async (t) => {
      const names = ['a', 'b', 'c'].slice(0, size)
      const { simulation, programs, seen, until } = await begin(t, ...names)
      for (const [index, program] of programs.entries()) {
        const next = names[(index + 1) % size]
        void program[read](async (hops) => {
          await simulation.sleep(5)
          if (hops > 0) await program.send(next, hops - 1)
        })
        void program.flood(next, 300, 2)
      }
      await until(() => programs.every(({ count }) => count === 900))
      t.ok(seen.pauseMs < 1_200, `${seen.pauseMs} ms`)
      t.equal(seen.missedCount, 0)
      t.ok(seen.backlogMax < 100, `the floods wait: ${seen.backlogMax}`)
    })
  }
}

t.test('loops that poll congested() and answer each other go on', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'a', 'b')
  for (const [index, { lyre, loop }] of programs.entries()) {
    const group = ['b', 'a'][index]
    const send = async (hops) => {
      while (lyre.congested({ group })) await simulation.sleep(10)
      lyre.shout(group, Uint8Array.of(hops))
    }
    void loop(async (hops) => {
      await simulation.sleep(5)
      if (hops > 0) await send(hops - 1)
    })
    for (let count = 0; count < 100; count++) lyre.shout(group, Uint8Array.of(2))
  }
  await until(() => programs.every(({ count }) => count === 300))
  t.ok(seen.pauseMs < 1_200, `${seen.pauseMs} ms`)
  t.equal(seen.missedCount, 0)
})

for (const [partCount, partMs] of [
  [3, 0],
  [40, 0],
  [40, 2],
]) {
  t.test(`loops that answer in ${partCount} parts, ${partMs} ms apart, go on`, async (t) => {
    const { simulation, programs, seen, until } = await begin(t, 'a', 'b')
    for (const [index, program] of programs.entries()) {
      const other = ['b', 'a'][index]
      void program.loop(async (hops) => {
        await simulation.sleep(hops * 5)
        for (let count = 0; count < partCount * hops; count++) {
          if (partMs > 0) await simulation.sleep(partMs)
          await program.send(other)
        }
      })
      void program.flood(other, 60, 1)
    }
    await until(() => programs.every(({ count }) => count === 60 + 60 * partCount))
    // A flood that ends in its turn costs another second.
    t.ok(seen.pauseMs < 2_200, `${seen.pauseMs} ms`)
    t.equal(seen.missedCount, 0)
  })
}

t.test('readers that fall behind while they wait beside large floods go on', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'a', 'b')
  for (const [index, program] of programs.entries()) {
    const other = ['b', 'a'][index]
    void program.loop(async (hops) => {
      await simulation.sleep(hops * 100)
      for (let count = 0; count < 40 * hops; count++) await program.send(other)
    })
    void program.flood(other, 30, 1, 2 ** 20)
  }
  await until(() => programs.every(({ count }) => count === 30 + 30 * 40))
  t.ok(seen.pauseMs < 2_200, `${seen.pauseMs} ms`)
  t.equal(seen.missedCount, 0)
})

t.test('a reader that often pauses does not free the flood beside it', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'client', 'echo')
  const [client, echo] = programs
  void echo.loop(() => echo.send('client'))
  void client.loop(() => simulation.sleep(client.count % 2 === 0 ? 3_000 : 50))
  void client.flood('echo', 300, 0, 2 ** 20)
  await until(() => client.count === 100)
  t.ok(seen.backlogMax < 64, `${seen.backlogMax}`)
})

t.test('a loop that asks again after its wait gets through a circle', async (t) => {
  const { programs, until } = await begin(t, 'a', 'b')
  for (const [index, { lyre, loop }] of programs.entries()) {
    const group = ['b', 'a'][index]
    void loop(async (hops) => {
      while (lyre.congested({ group })) await lyre.drained({ group })
      if (hops > 0) lyre.shout(group, Uint8Array.of(hops - 1))
    })
    for (let count = 0; count < 200; count++) lyre.shout(group, Uint8Array.of(3))
  }
  await t.resolves(until(() => programs.every(({ count }) => count === 800)))
})

t.test('slow readers that send to each other from other loops get 8 MiB once', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'a', 'b')
  for (const [index, program] of programs.entries()) {
    void program.loop(() => simulation.sleep(3_000))
    void program.flood(['b', 'a'][index], 60, 0, 2 ** 20)
  }
  await until(() => programs.every(({ count }) => count === 60))
  t.ok(seen.backlogMax < 25, `${seen.backlogMax}`)
})

t.test('a relay that waits long for its sink does not count as stuck', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'source', 'relay', 'sink')
  const [source, relay, sink] = programs
  void relay.loop(() => relay.send('sink'))
  void sink.loop(() => simulation.sleep(10_000))
  void source.flood('relay', 1_000)
  await until(() => sink.count === 30)
  t.strictSame([seen.missedCount, source.sentCount < 100], [0, true])
})

t.test('a member that is behind gets all that was sent during its outage', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'source', 'sink', 'other')
  const [source, sink, other] = programs
  other.lyre.join('sink')
  other.listen(() => {})
  void sink.loop(() => simulation.sleep(2_000))
  await simulation.run(1_000)
  for (let count = 0; count < 20; count++) source.lyre.shout('sink', Uint8Array.of(0))
  await simulation.run(1_000)

  simulation.partition([[sink.lyre]])
  await simulation.run(7_000)
  await simulation.runUntil(source.flood('sink', 100))
  simulation.heal()
  await until(() => sink.count + seen.missedCount === 120)
  t.equal(seen.missedCount, 0)
})

t.test('a sender that does not wait loses messages, and one beside it does not', async (t) => {
  const { simulation, programs, seen, until } = await begin(t, 'polite', 'rude', 'sink')
  const [polite, rude, sink] = programs
  const counts = [0, 0]
  sink.lyre.on('warning', () => {})
  void sink.loop((sender) => simulation.sleep(20).then(() => counts[sender]++))
  void rude.lyre.every(2, () => void rude.lyre.shout('sink', Uint8Array.of(1)))
  void polite.flood('sink', 50)
  await until(() => counts[0] === 50)
  t.ok(seen.missedCount > 0)
  t.ok(seen.backlogMax < 70, `${seen.backlogMax}`)
})
