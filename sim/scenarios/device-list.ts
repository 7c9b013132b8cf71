// The device list of a scenario. A scenario has one if a program has roles, or if it calls allow()
// or disallow().

import { KEY_ONLY, OWNER, type Right } from '../../protocol/devices/rights.ts'
import { UsageError } from '../../src/errors.ts'
import { checkNodes } from '../../src/node/devices/list-editor.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import type { NetworkKey } from '../../src/node/security/network-key.ts'
import { grantedRoles, type SimulatedDevice } from '../devices.ts'
import type { Simulation } from '../simulation.ts'
import { drawSimulatedKey } from '../world/ciphers.ts'

type Change = readonly [method: 'allow' | 'disallow', role: string, right: Right, pattern?: string]

/**
 * Collects the roles and rules that a scenario declares, then writes the keys and the device list
 * to the disks.
 */
export class ScenarioDeviceList {
  readonly #simulation: Simulation
  readonly #changes: Change[] = []
  /** The copies in the scenario's sealed network, by name. */
  readonly #members = new Map<string, SimulatedDevice>()
  /** The path of the network key file of each copy that is a device, by its name. */
  readonly #keyPaths = new Map<string, string>()
  /** The copies to which the scenario gives neither roles nor a key. */
  readonly #keyless = new Set<string>()
  #admitsKeyless = false
  #isWanted = false

  constructor(simulation: Simulation) {
    this.#simulation = simulation
  }

  /** Whether the scenario has a list. */
  get isWanted(): boolean {
    return this.#isWanted
  }

  /** Whether a program has the key of the scenario. */
  get isSealed(): boolean {
    return this.#members.size > 0
  }

  /** Derived from the seed, so each call returns an equal key. */
  get networkKey(): NetworkKey {
    return drawSimulatedKey(this.#simulation.random.fork('network key'))
  }

  change(...change: Change): void {
    this.#isWanted = true
    this.#changes.push(change)
  }

  /**
   * Registers a copy if it has roles, names or the scenario's key.
   * @throws UsageError if its options are invalid or conflict.
   */
  addCopy(
    name: string,
    node: LyreOptions,
    { roles, nodes }: SimulatedDevice,
    hasNode = true,
  ): void {
    if (roles === undefined && nodes === undefined) {
      if (this.#hasKey(node)) this.#members.set(name, {})
      else if (hasNode && node.networkKey === undefined) this.#keyless.add(name)
      return
    }
    if (node.networkKey !== undefined && !this.#hasKey(node)) {
      throw new UsageError(`${name} has roles, so it needs the networkKey of the scenario, or none`)
    }
    if (!isKeyOnly({ roles, nodes })) grantedRoles(roles ?? [])
    checkNodes(nodes ?? [])
    this.#isWanted = true
    this.#members.set(name, { roles, nodes })
  }

  /**
   * Makes each copy without a key a device without a role, because the machines of a project would
   * report it as a stranger.
   * @param refuse gets the mistake in the scenario, if such a copy needs a right.
   */
  admitKeyless(refuse: (error: UsageError) => void): void {
    this.#admitsKeyless = true
    this.#simulation.react(({ machine }, event) => {
      const lacksRight = event.type === 'warning' && event.code === 'forbidden'
      if (!lacksRight || !this.#keyless.has(machine)) return
      const advice = `Give program() the option roles, such as roles: ['${OWNER}'] for all rights`
      refuse(new UsageError(`${machine} needs a right beside project(): ${event.text}. ${advice}`))
    })
  }

  /**
   * Puts keys and lists on the disks.
   * @param taken the names of all copies.
   * @throws UsageError if a rule or a name is wrong.
   */
  async install(taken: readonly string[]): Promise<void> {
    for (const name of this.#admitsKeyless ? this.#keyless : []) this.#members.set(name, {})
    const members = [...this.#members].filter(([, device]) => !isKeyOnly(device))
    let laptop = 'laptop'
    while (taken.includes(laptop)) laptop += '_'
    const [owner = laptop] = members.find(([, { roles }]) => roles?.includes(OWNER)) ?? []
    try {
      const devices = await this.#simulation.createDevices({ owner, networkKey: this.networkKey })
      for (const [method, role, right, pattern] of this.#changes)
        devices[method](role, right, pattern)
      for (const [name, device] of members) {
        devices.admit(name, device)
        this.#keyPaths.set(name, devices.networkKey)
      }
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      throw new UsageError(`the scenario is wrong: ${error.message}`, { cause: error })
    }
  }

  /**
   * The `networkKey` option for a copy. A device gets the path of the key file, because a node
   * looks for its device key beside it.
   */
  keyOf(name: string, node: LyreOptions): Pick<LyreOptions, 'networkKey'> {
    if (!this.#isWanted || !this.#members.has(name)) return {}
    // Keep a different key that the scenario has given to the copy since its registration.
    if (node.networkKey !== undefined && !this.#hasKey(node)) return {}
    return { networkKey: this.#keyPaths.get(name) ?? this.networkKey }
  }

  #hasKey({ networkKey }: LyreOptions): boolean {
    return typeof networkKey === 'object' && networkKey?.publicKey === this.networkKey.publicKey
  }
}

function isKeyOnly({ roles, nodes }: SimulatedDevice): boolean {
  return roles?.length === 1 && roles[0] === KEY_ONLY && nodes === undefined
}
