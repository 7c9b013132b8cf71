// A shop under random faults: lyre sim examples/shop.scenario.ts --seeds 1..200
// Four tills send their sales to a store, which keeps them on its disk. Remove `flush: true`, and the simulator finds the lost sale.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Disk, Lyre } from 'lyre'
import { defineService, serve, use } from 'lyre/services'
import { scenario } from 'lyre/sim'

interface Sales {
  /** Resolves once the sale is safe. */
  record(id: string): void
}
const sales = defineService<Sales>('sales')

async function openStore(lyre: Lyre, disk: Disk) {
  // A new file survives a power cut only if its folder is synced.
  await disk.appendFile('sales.log', '', { flush: true })
  await disk.sync('.')
  // A power cut may have torn the last entry, so each one has marks at both ends.
  const log = await disk.readFile('sales.log', 'utf8')
  const ids: string[] = log.match(/(?<=<)[\w-]+(?=>)/g) ?? []
  const saves = new Map(ids.map((id) => [id, Promise.resolve()]))
  const kept = new Set(ids)

  async function save(id: string): Promise<void> {
    await disk.appendFile('sales.log', `<${id}>\n`, { flush: true })
    ids.push(id)
    kept.add(id)
  }

  serve(lyre, sales, {
    // A till that gets no answer sends its sale again, perhaps while the first one is still being saved.
    record(id) {
      const saved = saves.get(id) ?? save(id)
      saves.set(id, saved)
      saved.catch(() => saves.delete(id))
      return saved
    },
  })
  return {
    hasAll: (paid: Set<string>) => [...paid].every((id) => kept.has(id)),
    hasDuplicates: () => ids.length > kept.size,
  }
}

function sell(lyre: Lyre, paid: Set<string>, calm: () => boolean) {
  const store = use(lyre, sales, { timeoutMs: 3_000 })
  const till = { waiting: 0, retries: 0 }

  async function send(id: string): Promise<void> {
    till.waiting++
    for (;;) {
      try {
        await store.record(id)
        break
      } catch {
        till.retries++
        await sleep(1_000)
      }
    }
    paid.add(id)
    till.waiting--
  }

  setInterval(
    () => {
      if (!calm()) void send(randomUUID())
    },
    1_000 + Math.random() * 2_000,
  )
  return till
}

export default scenario(({ program, always, eventually, sometimes }) => {
  // The sales that the store has confirmed. This set is new for each run, and no crash touches it.
  const paid = new Set<string>()
  const stores = program('store', ({ lyre, disk }) => openStore(lyre, disk))
  const tills = program('till', ({ lyre, calm }) => sell(lyre, paid, calm), { count: 4 })
  always('sales are kept', () => stores.running.every((store) => store.hasAll(paid)))
  always('sales count once', () => stores.running.every((store) => !store.hasDuplicates()))
  eventually('queues empty', () => tills.running.every((till) => till.waiting === 0))
  sometimes('a till retries', () => tills.running.some((till) => till.retries > 0))
})
