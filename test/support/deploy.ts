/** Laptops and machines that update `/opt`, in a sealed simulated network. */

import { Simulation } from '../../sim/index.ts'
import { deploy, deployBack, publish, updates } from '../../src/libraries/files/index.ts'

/**
 * The trial fails if `app/main` has "broken" or "not NAME", and the check fails 15 s after a start
 * if it has "dies".
 */
export async function createSite(names, { seed = 1 } = {}) {
  const simulation = new Simulation({ seed })
  const networkKey = await simulation.createNetworkKey()
  let count = 0

  const site = {
    simulation,
    networkKey,
    /** `NAME text` for each trial. */
    tried: [],
    nodes: {},
    updates: {},
    async node(name) {
      const lyre = simulation.createLyre({ name, networkKey })
      await lyre.start()
      return lyre
    },
    read(name, path = 'main') {
      try {
        return simulation.disk(site.nodes[name]).readFile(`/opt/app/${path}`, 'utf8')
      } catch {
        return undefined
      }
    },
    texts: () => Object.keys(site.nodes).map((name) => site.read(name)),
    problemsOf: (name) => site.nodes[name].problems().map(({ code }) => code),
    /** Starts a new machine, or one that is off. */
    async on(name, more = {}) {
      const former = site.nodes[name]
      const lyre = former
        ? simulation.restart(former)
        : simulation.createLyre({ name, networkKey }, { machine: name })
      site.nodes[name] = lyre

      let startedAt = 0
      site.updates[name] = updates(lyre, 'G', {
        to: '/opt',
        trial() {
          const text = site.read(name)
          site.tried.push(`${name} ${text}`)
          startedAt = lyre.clock.now()
          return !text.includes('broken') && !text.includes(`not ${name}`)
        },
        check: () => !site.read(name).includes('dies') || lyre.clock.now() < startedAt + 15_000,
        probationMs: 0,
        onUpdate() {},
        ...more,
      })
      await lyre.start()
    },
    off(...some) {
      for (const name of some) simulation.crash(site.nodes[name])
    },
    /** A new laptop with these files in `/app`. */
    async laptop(files) {
      const lyre = await site.node(`laptop${++count}`)
      const texts = typeof files === 'string' ? { main: files } : files
      for (const [name, text] of Object.entries(texts ?? {})) {
        simulation.disk(lyre).writeFile(`/app/${name}`, text as string)
      }
      return lyre
    },
    /**
     * Deploys from a new laptop, which then leaves. Without files, it goes back.
     * @returns the rollout, or the error.
     */
    async deploy(files, more = {}) {
      const lyre = await site.laptop(files)
      const options = { probationMs: 0, waitMs: 60_000, ...more }
      const running = files ? deploy(lyre, 'G', '/app', options) : deployBack(lyre, 'G', options)
      const result = await simulation.runUntil(
        running.catch((error) => error),
        { timeoutMs: 600_000 },
      )
      await simulation.runUntil(lyre.stop())
      return result
    },
    /**
     * Shares from a node that is always called `ada`.
     * @returns that node, which stays.
     */
    async share(text, clockErrorMs = 0) {
      const lyre = await site.node('ada')
      simulation.setWallClock(lyre, clockErrorMs)
      simulation.disk(lyre).writeFile('/app/main', text)
      await simulation.runUntil(publish(lyre, 'G', ['/app']))
      await simulation.run(15_000)
      return lyre
    },
  }

  for (const name of names) await site.on(name)
  return site
}
