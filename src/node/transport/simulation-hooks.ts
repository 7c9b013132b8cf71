// How a simulation replaces the mesh of a node and observes its application (docs/adr/0005).
// Interfaces only.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { LyreEvent } from '../events/events.ts'
import type { Mesh, MeshHandlers, MeshOptions } from './mesh.ts'

/**
 * The public members of a mesh. A simulation can have its own, which passes messages on without
 * encoding them.
 */
export type MeshApi = Pick<Mesh, keyof Mesh>

/**
 * A call of the application that had an effect. `start`: the node is started. `stop`: it is about
 * to stop.
 */
export type Action =
  | { readonly type: 'start' | 'stop' }
  | { readonly type: 'join' | 'leave'; readonly group: string }
  | {
      readonly type: 'whisper'
      readonly uuid: Uuid
      readonly content: Frames
      readonly count: number
      /** If it is aborted while the message waits, the message never leaves. */
      readonly signal?: { readonly aborted: boolean } | undefined
    }
  | {
      readonly type: 'shout'
      readonly group: string
      readonly content: Frames
      readonly count: number
    }
  /** A call of set(). `value` is undefined if it was taken back. */
  | { readonly type: 'value'; readonly key: string; readonly value: unknown }

/** The hooks that a simulation passes to each of its nodes. */
export interface SimulationHooks {
  /** Called at each start. Undefined: the node uses the usual mesh. */
  createMesh(options: MeshOptions, handlers: MeshHandlers): MeshApi | undefined
  handleAction(action: Action): void
  /** Called before the application gets the event. */
  handleEvent(event: LyreEvent): void
  /** Called after the application got the event. */
  handleEmitted(event: LyreEvent): void
  /** A round of every() has thrown. */
  handleFailedRound?(error: unknown): void
  /**
   * The application has something to do: it handles an event, or a promise for which it waits is
   * settled.
   */
  handleWake(): void
}
