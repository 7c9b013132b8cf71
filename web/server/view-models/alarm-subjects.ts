// Remembers the names of nodes and machines, so that a report about one stays an alarm after the
// page has stopped showing it.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Peer } from '../../../src/index.ts'
import { isNameless } from '../../../src/node/health/peer-identity.ts'
import type { AlarmSubject, ViewDevice, ViewProblem } from '../../shared/view-model.ts'
import { deviceField } from './missing-devices.ts'

const NAMES_MAX = 4_096

export class AlarmSubjects {
  /** The nodes that have exited. */
  readonly #exited = new RecentMap<string, AlarmSubject>(NAMES_MAX)

  handleExit(peer: Peer): void {
    // Each run of an unnamed program has a new name, and these would push out all others.
    if (isNameless(peer)) return
    const { name, device } = peer
    const { device: machine } = deviceField(device?.via === undefined ? device : undefined)
    this.#exited.set(name, { name, machine })
  }

  /**
   * See `ViewModel.alarmSubjects`.
   * @param machines the list of devices. The server may never have seen their programs.
   * @param crashes the peers' reports, which name nodes that died before the server started.
   */
  select(
    problems: readonly ViewProblem[],
    machines: readonly ViewDevice[],
    crashes: readonly ViewProblem[],
  ): AlarmSubject[] {
    const names = new Set(
      problems.flatMap(({ hasOwnCode, subject }) => (hasOwnCode ? subject : [])),
    )
    return [...names].flatMap((name) => {
      const machine = machines.find((one) => `${name}/`.startsWith(`${one.name}/`))
      if (machine !== undefined) return { name, machine }
      return (
        this.#exited.get(name) ?? (crashes.some(({ subject }) => subject === name) ? { name } : [])
      )
    })
  }
}
