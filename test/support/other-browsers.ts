/**
 * Firefox and WebKitGTK as Debian has them. Playwright drives only its own builds of these, so they
 * are driven by WebDriver.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Test } from 'tap'
import { Child } from './child.ts'
import { eventually } from './heard.ts'
import { httpSession, marionetteSession, type Session } from './webdriver.ts'

/** Marionette switches off most background networking, but only after the start. */
const FIREFOX_PREFERENCES = {
  'marionette.port': 0,
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  'network.trr.mode': 5,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.newtabpage.enabled': false,
  'browser.region.network.url': '',
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
}

/** The programs of one browser, with a home folder of their own. They end with the test. */
class Programs {
  readonly home = mkdtempSync(join(tmpdir(), 'lyre-browser-'))
  readonly #children: Child[] = []

  constructor(t: Pick<Test, 'teardown'>) {
    t.teardown(async () => {
      for (const child of this.#children) child.kill('SIGTERM')
      // This also waits for their own children, which have the same output.
      await Promise.all(this.#children.map(({ exited }) => exited))
      rmSync(this.home, { recursive: true })
    })
  }

  /** Starts a program, and waits until `portOf` returns its port or its display. */
  async start(
    [program, ...args]: readonly string[],
    variables: Readonly<Record<string, string>>,
    portOf: (child: Child) => number | undefined | Promise<number | undefined>,
  ): Promise<number> {
    const { PATH } = process.env
    // Without a bus, no daemon of the desktop is started.
    const desktop = { DBUS_SESSION_BUS_ADDRESS: 'disabled:', NO_AT_BRIDGE: '1' }
    const env = { PATH, HOME: this.home, TMPDIR: this.home, ...desktop, ...variables }

    // setpriv ends the program also if this process is killed.
    const started = spawn('setpriv', ['--pdeathsig', 'TERM', program, ...args], { env })
    const child = new Child(started)
    this.#children.push(child)

    let port: number | undefined
    await eventually(`${program} is ready`, async () => {
      if (started.exitCode !== null) {
        await child.exited
        throw new Error(
          `${program} did not start; \`.ci/run browser\` installs it: ${child.errors}`,
        )
      }
      port = await portOf(child)
      return port !== undefined
    })
    return port
  }
}

async function startFirefox(t: Pick<Test, 'teardown'>): Promise<Session> {
  const programs = new Programs(t)
  const lines = Object.entries(FIREFOX_PREFERENCES).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`,
  )
  writeFileSync(join(programs.home, 'user.js'), lines.join(''))
  const file = join(programs.home, 'MarionetteActivePort')
  const port = await programs.start(
    ['firefox-esr', '--headless', '--marionette', '--no-remote', '--profile', programs.home],
    // Without the first variable, Firefox ignores services.settings.server.
    { MOZ_REMOTE_SETTINGS_DEVTOOLS: '1', MOZ_CRASHREPORTER_DISABLE: '1' },
    () => (existsSync(file) && Number(readFileSync(file, 'utf8'))) || undefined,
  )
  return marionetteSession(port)
}

/** WebKitGTK needs a display, and ends with it. It has no background networking. */
async function startWebKit(t: Pick<Test, 'teardown'>): Promise<Session> {
  const programs = new Programs(t)
  const display = await programs.start(
    ['Xvfb', '-displayfd', '1', '-nolisten', 'tcp', '-noreset', '-screen', '0', '1280x900x24'],
    {},
    ({ heard }) => heard.items[0],
  )
  const port = await freeTcpPort()
  await programs.start(
    ['WebKitWebDriver', `--port=${port}`],
    // Without a graphics card, compositing takes most of the time.
    { DISPLAY: `:${display}`, WEBKIT_DISABLE_COMPOSITING_MODE: '1' },
    () =>
      fetch(`http://127.0.0.1:${port}/status`).then(
        () => port,
        () => undefined,
      ),
  )
  return httpSession(port, {})
}

/** WebKitWebDriver cannot choose a port and report it. */
async function freeTcpPort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

/**
 * Functions that start a browser for a test, and the kind of window that it opens for a page. A
 * second tab of WebKitGTK is not drawn.
 */
export const OTHER_BROWSERS = {
  Firefox: { start: startFirefox, type: 'tab' },
  WebKit: { start: startWebKit, type: 'window' },
}
