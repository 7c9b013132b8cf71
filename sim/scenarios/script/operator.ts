// The laptop from which a scenario calls, sets and sends requests. It exists only once it is used.

import { OWNER } from '../../../protocol/devices/rights.ts'
import type { Host } from '../../../src/host/host.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { SimulatedNodeRecord } from '../../world/simulated-node.ts'
import { type ExecutionContext, outside } from '../execution-context.ts'
import type { SharedByCopies } from '../program-instance.ts'

export class Operator {
  readonly #shared: SharedByCopies
  readonly #context: ExecutionContext
  readonly #machine: string
  #host: Host | undefined
  #lyre: Lyre | undefined

  /** @param taken the names of the other machines. */
  constructor(shared: SharedByCopies, context: ExecutionContext, taken: readonly string[]) {
    this.#shared = shared
    this.#context = context
    this.#machine = 'operator'
    while (taken.includes(this.#machine)) this.#machine += '_'
  }

  get host(): Host {
    this.#host ??= this.#shared.simulation.createHost({ machine: this.#machine })
    return this.#host
  }

  get lyre(): Lyre {
    this.#lyre ??= this.#start()
    return this.#lyre
  }

  /** Call it before the keys are installed. */
  admit(): void {
    const { deviceList } = this.#shared
    if (deviceList.isWanted) deviceList.addCopy(this.#machine, {}, { roles: [OWNER] })
  }

  #start(): Lyre {
    const { simulation, deviceList } = this.#shared
    const machine = this.#machine
    const key = {
      ...(deviceList.isSealed && { networkKey: deviceList.networkKey }),
      ...deviceList.keyOf(machine, {}),
    }
    const lyre = outside(() =>
      simulation.createLyre({ name: machine, state: 'state', want: ['*'], ...key }, { machine }),
    )

    const { process } = simulation.node(lyre) as SimulatedNodeRecord
    process.application = this.#context
    lyre.start().catch((error) => this.#context.fail(error))
    return lyre
  }
}
