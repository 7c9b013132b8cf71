// The parts of a node that its start and its stop work with. Interfaces only.

import type { Dispatcher } from './dispatcher.ts'
import type { Driver } from './driver.ts'
import type { Sender } from './sender.ts'
import type { NodeContext } from './wiring/node-context.ts'
import type { NodeParts } from './wiring/node-parts.ts'

export interface NodeCore extends NodeContext {
  readonly parts: NodeParts
  readonly driver: Driver
  readonly events: Dispatcher
  readonly sender: Sender
}
