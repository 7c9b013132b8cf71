/**
 * Node.js for Windows under Wine. `LYRE_WINDOWS_NODEJS` is the path of its node.exe;
 * `.ci/run windows` provides it.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import { Child } from '../../support/child.ts'

const RELAY = fileURLToPath(new URL('relay.mjs', import.meta.url))

/** Starts `node.exe ARGUMENTS`. Its lines include those on standard error. */
export type StartOnWindows = (t: Pick<Test, 'teardown'>, args: readonly string[]) => Promise<Child>

/** A path of Linux as Windows programs see it. */
export function windowsPath(path: string): string {
  return `Z:${path.replaceAll('/', '\\')}`
}

/** Sets up a new Windows. It ends with the test, together with all its processes. */
export function installWindows(t: Pick<Test, 'teardown'>): StartOnWindows {
  const { LYRE_WINDOWS_NODEJS: node, PATH, HOME } = process.env
  if (!node) throw new Error('LYRE_WINDOWS_NODEJS names no node.exe: run `.ci/run windows`')
  const WINEPREFIX = mkdtempSync(join(tmpdir(), 'lyre-wine-'))
  // Without the overrides, Wine offers to download Mono and Gecko, and adds entries to the menu of
  // the desktop.
  const WINEDLLOVERRIDES = 'mscoree,mshtml,winemenubuilder.exe='
  // The locale decides how Wine spells file names.
  const env = { PATH, HOME, LC_ALL: 'C.UTF-8', WINEPREFIX, WINEDLLOVERRIDES, WINEDEBUG: '-all' }
  const log = join(WINEPREFIX, 'output')
  const output = openSync(log, 'a')
  const options = { env, stdio: ['ignore', output, output] }
  t.teardown(() => {
    // These commands reach only the server of our prefix.
    for (const flag of ['--kill', '--wait']) spawnSync('wineserver', [flag], options)
    closeSync(output)
    rmSync(WINEPREFIX, { recursive: true })
  })
  // Keeps Windows running for half a minute between two programs, because each boot takes seconds.
  execFileSync('wineserver', ['-p30'], options)
  // Node.js refuses the version of Windows that Wine 8 reports by default.
  execFileSync('wine', ['winecfg', '-v', 'win10'], options)

  return async (t, args) => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    const relay = [node, windowsPath(RELAY), String(port), ...args]
    const wine = spawn('wine', relay, options)
    t.teardown(() => void wine.kill('SIGKILL'))
    const ended = once(wine, 'exit').then(([code]) => {
      throw new Error(
        `node.exe ended with ${code} before it connected: ${readFileSync(log, 'utf8')}`,
      )
    })
    const [socket] = await Promise.race([once(server, 'connection'), ended]).finally(() =>
      server.close(),
    )
    t.teardown(() => void socket.destroy())
    return new Child(Object.assign(wine, { stdin: socket, stdout: socket }))
  }
}
