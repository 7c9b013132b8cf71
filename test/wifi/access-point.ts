/** One run of hostapd. Its events prove what has happened on the air. */

import t from 'tap'
import type { Child } from '../support/child.ts'
import { eventually } from '../support/heard.ts'
import { root, stations, WAIT_MS } from './machine.ts'

const RADIOS = {
  ap1: { bssid: '02:00:00:00:00:00', megahertz: 2_412 },
  ap2: { bssid: '02:00:00:00:01:00', megahertz: 2_437 },
}

export class AccessPoint {
  readonly #name: keyof typeof RADIOS
  readonly #hostapd: Child

  /** The settings are lines of hostapd.conf. */
  constructor(name: keyof typeof RADIOS, ...settings: string[]) {
    this.#name = name
    this.#hostapd = root.start(t, `radios access_point ${name} ${settings.join(' ')}`)
  }

  /** Waits until hostapd has printed such a line, at any time. */
  async reported(line: RegExp): Promise<void> {
    const { heard } = this.#hostapd
    await heard.until(`${line}`, () => heard.items.some(({ text }) => line.test(text)), WAIT_MS)
  }

  /** Waits until all stations are here, and the one with DHCP has an address. */
  async joinedByAll(): Promise<void> {
    await this.reported(/AP-ENABLED/)
    // A station that is left to itself pauses longer and longer between its scans.
    await root.run(stations.map(({ name }) => this.#scanCommand(name)).join('; '))
    for (const { name } of stations) await this.reported(new RegExp(`STA-CONNECTED ${macOf(name)}`))
    await this.#joinedBy('pi-1')
  }

  /**
   * Makes a station roam here. That works only after a scan has found this access point. If the
   * handshake takes too long, the station returns to the former one, and is asked again.
   */
  async attract(station: string, former: AccessPoint): Promise<void> {
    await this.reported(/AP-ENABLED/)
    const roam = `radios wpa ${station} roam ${RADIOS[this.#name].bssid} | grep -q OK`
    const hasRoamed = async () => {
      const status = await statusOf(station)
      if (former.#isJoined(status)) await root.run(`${roam} || ${this.#scanCommand(station)}`)
      return this.#isJoined(status)
    }
    await eventually(`${station} roams to ${this.#name}`, hasRoamed, WAIT_MS)
    await root.output(`radios forget ${former.#name} ${macOf(station)}`)
  }

  async stop(): Promise<void> {
    await root.output(`radios stop_access_point ${this.#name}`)
    await this.reported(/AP-DISABLED/)
    await this.#hostapd.exited
  }

  #joinedBy(station: string): Promise<void> {
    const isHere = async () => this.#isJoined(await statusOf(station))
    return eventually(`${station} is at ${this.#name}`, isHere, WAIT_MS)
  }

  #isJoined(status: string): boolean {
    const { bssid } = RADIOS[this.#name]
    return new RegExp(`bssid=${bssid}.*=COMPLETED.*ip_address=`, 's').test(status)
  }

  #scanCommand(station: string): string {
    return `radios wpa ${station} scan freq=${RADIOS[this.#name].megahertz}`
  }
}

/** A virtual radio has its number in its address, and the access points have the first two. */
export function macOf(station: string): string {
  return `02:00:00:00:0${Number(station.at(-1)) + 1}:00`
}

export async function statusOf(station: string): Promise<string> {
  return (await root.run(`radios wpa ${station} status`)).stdout
}
