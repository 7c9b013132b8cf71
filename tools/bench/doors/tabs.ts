/**
 * A call from a tab in Chromium. The browser has processes of its own, so this case measures the
 * time that passes.
 */

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { chromium } from 'playwright-core'
import { WebSocketServer } from 'ws'
import type { Door, Trial } from './door.ts'

const CHROMIUM = '/usr/bin/chromium'
const COUNT = 300

const CALL = `const { join, use, defineService } = await import('/lyre.js')
  const lamp = use(await join(), defineService('lamp'))
  const act = () => lamp.dim(50)`

const echoOf = (port: number): string => `const socket = new WebSocket('ws://127.0.0.1:${port}')
  await new Promise((resolve) => (socket.onopen = resolve))
  const act = () => new Promise((resolve) => { socket.onmessage = resolve; socket.send('50') })`

/** @param setUp defines `act`. */
const timed = (setUp: string): string => `(async () => {
  ${setUp}
  for (let count = 0; count < ${COUNT}; count++) await act()
  const startedAt = performance.now()
  for (let count = 0; count < ${COUNT}; count++) await act()
  return (1000 * (performance.now() - startedAt)) / ${COUNT}
})()`

async function measure({ build, isBaseline }: Trial): Promise<number> {
  const { defineService, serve } = build.load<typeof import('lyre/services')>('./services')
  const network = { interface: '127.0.0.1', beaconPort: 20_000 + (process.pid % 10_000) }
  await using lyre = await build.load<typeof import('lyre')>('.').startLyre(network)
  const lamp = defineService<{ dim(percent: number): number }>('lamp')
  serve(lyre, lamp, { dim: (percent) => percent })
  const { url } = await build.load<typeof import('lyre/web')>('./web').serveWeb(lyre, { port: 0 })

  const echo = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  echo.on('connection', (socket) => socket.on('message', (data) => socket.send(data)))
  await once(echo, 'listening')
  const browser = await chromium.launch({
    executablePath: CHROMIUM,
    args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server'],
  })
  try {
    const page = await browser.newPage({ bypassCSP: true })
    // This file is no program of its own, unlike the dashboard, and gives the page its origin.
    await page.goto(`${url}lyre.js`)
    const { port } = echo.address() as AddressInfo
    return await page.evaluate<number>(timed(isBaseline ? echoOf(port) : CALL))
  } finally {
    await browser.close()
    echo.close()
  }
}

export const TABS: readonly Door[] = existsSync(CHROMIUM)
  ? [{ name: 'a call from a tab, elapsed', baseline: 'a bare WebSocket', measure }]
  : []
