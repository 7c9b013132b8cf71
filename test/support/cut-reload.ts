/** A page behind a link that breaks while the page reloads itself. */

import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import type { Test } from 'tap'
import { newFolder } from './folders.ts'
import { serve } from './stranger.ts'
import { start, TOKEN } from './web-requests.ts'

const PAGE = `<!doctype html><link rel="stylesheet" href="style.css">
  <script type="module" src="main.js"></script><output></output>`
const NAVIGATION = /^upgrade-insecure-requests:/im
const PARTS = /^GET \/app\/(main\.js|style\.css)/

/** The page shows its version, its query, and whether it has its style sheet. */
export async function serveOverWeakLink(t: Test) {
  const app = newFolder(t)
  const deploy = (version: number) =>
    writeFileSync(
      join(app, 'main.js'),
      `import { join } from '../lyre.js'
      await join({ reload: true })
      const output = document.querySelector('output')
      setInterval(() => {
        const look = getComputedStyle(output).display === 'block' ? 'styled' : 'bare'
        output.textContent = 'version ${version} at ' + location.search + ' is ' + look
      }, 100)`,
    )
  writeFileSync(join(app, 'index.html'), PAGE)
  writeFileSync(join(app, 'style.css'), 'output { display: block }')
  deploy(1)

  let isCut = (_request: string): boolean => false
  const port = await serve(t, (socket) => {
    const inside = connect({ host: '127.0.0.1', port: server.port })
    inside.on('error', () => socket.destroy()).pipe(socket)
    socket.on('close', () => inside.destroy())
    socket.on('data', (bytes) => (isCut(String(bytes)) ? socket.destroy() : inside.write(bytes)))
  })
  const origin = `http://127.0.0.1:${port}`
  const { server } = await start(t, { app, aliases: [origin], token: TOKEN })

  /**
   * The first reload loses its script and its style sheet, and the second its style sheet. If the
   * browser has a cache, no navigation gets through either.
   */
  const deployAndCut = ({ hasCache = true } = {}) => {
    let reloads = 0
    let hasScript = false
    isCut = (request) => {
      if (NAVIGATION.test(request)) return hasCache
      if (request.includes('lyre-reload HTTP')) reloads++
      if (request.startsWith('POST')) hasScript ||= reloads > 1
      const part = PARTS.exec(request)?.[1]
      return part === 'main.js' ? reloads < 2 : part !== undefined && !hasScript
    }
    deploy(2)
  }

  return { url: `${origin}/app/?room=1#token=${TOKEN}`, deployAndCut }
}
