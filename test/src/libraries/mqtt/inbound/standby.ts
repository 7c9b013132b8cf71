/**
 * Sites that all link each other, with two bridges each. Their nodes shout while bridges lose
 * power.
 */

import { proxiesAt, Region } from './region.ts'

/**
 * @returns the duplicates, the longest gap of a sender at a receiver, the shouts that were lost
 *   outside a failover, and the proxies at the end.
 */
export async function shoutThroughFailovers(t, { sites, count, pauseMs, crashing, seed = 1 }) {
  const region = new Region(t, { seed })
  const { simulation } = region
  const nodes = []
  const bridges = []
  for (const site of sites) {
    nodes.push(await region.node(site, 'node'))
    const options = { sites: sites.filter((other) => other !== site) }
    bridges.push(await region.bridge(site, options), await region.bridge(site, options))
  }
  await region.run(8_000)

  const sentAt = []
  const crashes = []
  for (let index = 0; index < count; index++) {
    const due = crashing[crashes.length]
    if (due && index >= (count * (crashes.length + 0.3)) / crashing.length) {
      const leader = bridges.find(({ site, state }) => site === due && state === 'connected')
      simulation.crash(leader.lyre)
      crashes.push({ site: due, at: simulation.now })
    }
    sentAt.push(simulation.now)
    nodes[index % sites.length].shout('CHAT', `${index}`)
    await region.run(pauseMs)
  }
  await region.run(3_000)

  const result = { received: 0, duplicates: 0, lostOutside: 0, failoverMs: 0 }
  for (const [to, { heard }] of nodes.entries()) {
    const numbers = new Set(heard.map((shout) => Number(shout.split(' ')[1])))
    result.received += numbers.size
    result.duplicates += heard.length - numbers.size

    for (const [index, at] of sentAt.entries()) {
      const from = index % sites.length
      if (from === to) result.duplicates += Number(numbers.has(index))
      if (from === to || numbers.has(index)) continue
      // A shout that is on its way when the power fails is lost too.
      const crash = crashes.findLast(
        (one) => [sites[from], sites[to]].includes(one.site) && one.at <= at + 50,
      )
      if (crash === undefined || at - crash.at >= 10_000) result.lostOutside++
      else result.failoverMs = Math.max(result.failoverMs, Math.round(at - crash.at))
    }
  }

  return { ...result, proxies: nodes.map(proxiesAt) }
}
