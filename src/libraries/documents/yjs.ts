/**
 * A Yjs document that several nodes edit. The provider has the methods, properties and events of
 * the one of y-websocket, because editors and their examples are written for those.
 * @module lyre/yjs
 */

import { EventEmitter } from 'eventemitter3'
import { Awareness } from 'y-protocols/awareness'
import type { Doc } from 'yjs'
import {
  checkNodeOfAnyCopy,
  checkObject,
  isOn,
  type Lyre,
  refuseUnknownOptions,
  UsageError,
} from '../kit.ts'
import { YjsSession } from './yjs-session.ts'

/** The options of shareYjs(). */
export interface ShareYjsOptions {
  /** The awareness of this document, if you have one already. */
  readonly awareness?: Awareness | undefined
  /** False: nothing is shared until `provider.connect()`. Default: true. */
  readonly connect?: boolean | undefined
}

/**
 * `connected`: another member is here. `connecting`: the provider waits for one. `disconnected`: it
 * shares nothing.
 */
export type YjsStatus = 'connected' | 'connecting' | 'disconnected'

/** The handler of each event, for `provider.on(type, handler)`. */
export interface YjsProviderEvents {
  /** The property `synced` changed. */
  sync: (isSynced: boolean) => void
  /** The same as `sync`, with the argument that y-webrtc passes. */
  synced: (event: { readonly synced: boolean }) => void
  /**
   * When the last member exits, `disconnected` comes before `connecting`, as when y-websocket loses
   * its server.
   */
  status: (event: { readonly status: YjsStatus }) => void
  /** The provider is no longer connected. There is no socket, so the first argument is null. */
  'connection-close': (event: null, provider: YjsProvider) => void
  /**
   * Handlers for y-websocket are accepted, but never called: the node has the connections, and
   * reports problems as `warning`.
   */
  'connection-error': (event: never, provider: YjsProvider) => void
}

/** Connects a Yjs document with those of other nodes. Create it with shareYjs(). */
export class YjsProvider extends EventEmitter<YjsProviderEvents> {
  /** The name under which the document is shared. */
  readonly roomname: string
  readonly doc: Doc
  /**
   * What members say about themselves, such as their names and cursors. The states of a member
   * vanish when it exits.
   */
  readonly awareness: Awareness
  readonly #lyre: Lyre
  readonly #ownsAwareness: boolean
  /** Undefined while the provider is disconnected. */
  #session: YjsSession | undefined
  #status: YjsStatus = 'disconnected'
  #isSynced = false
  #isClosed = false

  /** Use shareYjs(). */
  constructor(lyre: Lyre, name: string, doc: Doc, options: ShareYjsOptions) {
    super()
    refuseUnknownOptions('shareYjs()', options, { awareness: true, connect: true })
    const { awareness, connect = true } = options
    this.#lyre = lyre
    this.roomname = name
    this.doc = doc
    this.#ownsAwareness = awareness === undefined
    this.awareness = awareness ?? createAwareness(doc)
    doc.on('destroy', this.#handleDestroy)
    try {
      if (isOn(connect)) this.connect()
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** Whether a member is here that has sent its whole document. False while this node is alone. */
  get synced(): boolean {
    return this.#isSynced
  }

  /** Whether another member is here. */
  get wsconnected(): boolean {
    return this.#status === 'connected'
  }

  /** Whether the provider waits for another member. */
  get wsconnecting(): boolean {
    return this.#status === 'connecting'
  }

  /** False from disconnect() to connect(). */
  get shouldConnect(): boolean {
    return this.#session !== undefined
  }

  /**
   * Shares the document again after disconnect(). It does not start the node.
   * @throws UsageError if the provider is closed, or if another one of this node shares the name.
   */
  connect(): void {
    if (this.#isClosed) throw new UsageError('this provider is closed: call shareYjs() again')
    this.#session ??= new YjsSession(this.#lyre, this, () => this.#settle())
    this.#settle()
  }

  /**
   * Stops sharing until connect(). Members still get the edits that were made before. The node goes
   * on.
   */
  disconnect(): void {
    const session = this.#session
    this.#session = undefined
    session?.close()
    this.#settle()
  }

  /**
   * Stops sharing for good. The document stays as it is; the awareness ends, unless it was passed
   * to shareYjs().
   */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.doc.off('destroy', this.#handleDestroy)
    this.disconnect()
    if (this.#ownsAwareness) this.awareness.destroy()
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** Calls close(), and removes all handlers. */
  destroy(): void {
    this.close()
    this.removeAllListeners()
  }

  readonly #handleDestroy = () => this.close()

  /**
   * Emits one change at a time and then rereads the state, because a handler may connect or
   * disconnect.
   */
  #settle(): void {
    for (;;) {
      const session = this.#session
      const synced = session?.isSynced === true
      const status = session ? (session.isConnected ? 'connected' : 'connecting') : 'disconnected'
      const isAhead = synced && !this.wsconnected
      if (synced !== this.#isSynced && !isAhead) {
        this.#isSynced = synced
        this.emit('synced', { synced })
        this.emit('sync', synced)
      } else if (status === this.#status) return
      else if (this.wsconnected) {
        this.#status = 'disconnected'
        this.emit('connection-close', null, this)
        this.emit('status', { status: this.#status })
      } else {
        this.#status = status
        this.emit('status', { status })
      }
    }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'YjsProvider'
  }
}

/**
 * Shares a Yjs document with all nodes that share one of the same name. This also works before
 * `lyre.start()`.
 * @throws UsageError if this node shares a document of that name already, or if the name is too
 *   long.
 */
export function shareYjs(
  lyre: Lyre,
  name: string,
  doc: Doc,
  options: ShareYjsOptions = {},
): YjsProvider {
  checkNodeOfAnyCopy(lyre, 'shareYjs()')
  if (typeof doc?.on !== 'function')
    throw new UsageError('shareYjs() takes a node, a name and a Y.Doc')
  checkObject('options', options)
  return new YjsProvider(lyre, name, doc, options)
}

function createAwareness(doc: Doc): Awareness {
  const awareness = new Awareness(doc)
  // Set the state again to advance its clock, because peers ignore the very first version of a
  // state.
  awareness.setLocalState(awareness.getLocalState())
  // Unref the timer that renews our awareness state, so that it does not keep the process alive
  // after the node stops.
  const timer = awareness._checkInterval as { unref?(): void }
  timer.unref?.()
  return awareness
}
