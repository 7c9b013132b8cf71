/** A node, a tab and `lyre pipe` behind one interface, so that a test runs against each. */

import type { Test } from 'tap'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, methodOf, use } from '../../src/libraries/services/index.ts'
import * as browser from '../../web/client/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import type { Line } from './child.ts'
import { startPipe } from './command.ts'
import { createNodes } from './nodes.ts'
import { pretendBrowser } from './pretended-browser.ts'
import { reactive } from './reactive.ts'

/** The maps of all clients are called `doors`. */
export interface Client {
  /** @returns the result, or the values of a stream. */
  call(target: string, args?: unknown[], timeoutMs?: number): Promise<unknown[]>
  set(key: string, value: unknown, options?: object): Promise<void>
  values(pattern: string): Promise<Line[]>
  mapSet(key: string, value: unknown, options?: object): Promise<unknown>
  mapDelete(key: string): Promise<unknown>
  mapEntries(pattern: string): Promise<Line[]>
  mapSynced(options: object): Promise<unknown>
}

export const CLIENTS: Record<string, (t: Test, beaconPort: number) => Promise<Client>> = {
  async 'a node'(t, beaconPort) {
    const [{ lyre }] = await createNodes(t, ['panel'], { beaconPort })
    lyre.on('value', () => {})
    return clientOf(lyre, use, await openMap(lyre, 'doors', { memory: true }))
  },

  async 'a tab'(t, beaconPort) {
    const tab = reactive(await joinTab(t, beaconPort))
    return clientOf(tab, browser.use, reactive(await browser.openMap(tab, 'doors')))
  },

  async 'lyre pipe'(t, beaconPort) {
    const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
    const { child } = await startPipe(t, flags, 'panel')
    const ask = async (command: Line): Promise<Line[]> => {
      const [type] = Object.keys(command)
      const replies: Line[] = []
      child.send(command)
      do replies.push(await child.heard.next(type, ({ reply }) => reply === type))
      while (replies.at(-1).done === false)
      const { error } = replies.at(-1)
      if (error !== undefined) throw Object.assign(new Error(), error)
      return replies
    }
    return {
      call: async (call, args, timeoutMs) =>
        (await ask({ call, args, timeoutMs })).flatMap(({ value }) => value ?? []),
      set: async (set, value, options) => child.send({ set, value, ...options }),
      values: async (values) => (await ask({ values }))[0].values,
      mapSet: (key, value, options) => ask({ mapSet: 'doors', key, value, ...options }),
      mapDelete: (key) => ask({ mapDelete: 'doors', key }),
      mapEntries: async (key) => (await ask({ mapGet: 'doors', key }))[0].entries,
      mapSynced: (options) => ask({ mapSynced: 'doors', ...options }),
    }
  },
}

/** Starts a server and the tab `panel`. */
export async function joinTab(t: Test, beaconPort: number): Promise<browser.BrowserLyre> {
  const [{ lyre }] = await createNodes(t, ['host'], { beaconPort })
  pretendBrowser(t, await serveWeb(lyre, { port: 0 }))
  const tab = await browser.join({ name: 'panel' })
  t.teardown(() => tab.stop())
  return tab
}

function clientOf(lyre: Line, useService: Line, map: Line): Client {
  return {
    async call(target, args = [], timeoutMs = undefined) {
      const [service, method] = target.split('.')
      const remote = useService(lyre, defineService(service), { timeoutMs })
      const values: unknown[] = []
      for await (const value of methodOf(remote, method)(...args)) values.push(value)
      return values
    },
    set: async (key, value, options) => lyre.set(key, value, options),
    values: async (pattern) => lyre.values(pattern),
    mapSet: (key, value, options) => map.set(key, value, options),
    mapDelete: (key) => map.delete(key),
    mapEntries: async (pattern) => map.entries(pattern),
    mapSynced: (options) => map.synced(options),
  }
}
