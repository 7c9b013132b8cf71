/** A ZRE node made of plain sockets, which sends only what a test wants. */

import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { Test } from 'tap'
import { encodeZre, type Hello } from '../../protocol/zre/zre.ts'
import type { Lyre } from '../../src/index.ts'
import { eventually, Heard } from './heard.ts'
import { dialAs, Link } from './link.ts'

/** The uuid of a stranger with this number. */
export function uuidOf(index: number): string {
  return index.toString(16).padStart(32, '0')
}

/** Listens on loopback until the end of the test, and then closes all accepted connections. */
export async function serve(
  t: Pick<Test, 'teardown'>,
  accept: (socket: Socket) => void,
  { host = '127.0.0.1', port = 0 }: { readonly host?: string; readonly port?: number } = {},
): Promise<number> {
  const sockets = new Set<Socket>()
  const server: Server = createServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => {})
    accept(socket)
  }).listen(port, host)
  await once(server, 'listening')
  t.teardown(async () => {
    for (const socket of sockets) socket.destroy()
    server.close()
    await once(server, 'close')
  })
  return (server.address() as AddressInfo).port
}

/** An inbox of plain sockets, and the connections to it. */
export class Inbox {
  readonly endpoint: string
  readonly links: Heard<{ readonly link: Link; readonly socket: Socket }>

  private constructor(port: number, links: Inbox['links']) {
    this.endpoint = `tcp://127.0.0.1:${port}`
    this.links = links
  }

  static async open(t: Pick<Test, 'teardown'>): Promise<Inbox> {
    const links: Inbox['links'] = new Heard()
    const port = await serve(t, (socket) => {
      links.add({ link: new Link(socket, 'ROUTER'), socket })
    })
    return new Inbox(port, links)
  }
}

/**
 * Both directions between a stranger and a node: it sends over `mailbox` and receives over `inbox`.
 */
export interface Stranger {
  readonly uuid: string
  readonly name: string
  readonly endpoint: string
  readonly mailbox: Link
  readonly inbox: Link
  readonly inboxSocket: Socket
}

/** Sends HELLO with sequence 1. */
export function tellHello(link: Link, hello: Partial<Hello> & { readonly endpoint: string }): void {
  const { groups = [] } = hello
  const rest = { groups, status: groups.length, name: 'mallory', headers: {} }
  link.tell({ type: 'hello', ...rest, ...hello })
}

/** A stranger that has entered the node, only by its HELLO. */
export async function enter(
  t: Pick<Test, 'teardown'>,
  { lyre }: { readonly lyre: Lyre },
  { index, ...hello }: Partial<Hello> & { readonly index: number },
): Promise<Stranger> {
  const { name = `mallory${index}` } = hello
  const uuid = uuidOf(index)
  const opened = await Inbox.open(t)
  const mailbox = await dialAs(t, lyre.endpoint as string, { uuid })
  tellHello(mailbox, { endpoint: opened.endpoint, ...hello, name })
  await eventually(`${name} has entered`, () => lyre.peer(uuid) !== undefined)
  const { link, socket } = await opened.links.next('its mailbox')
  return { uuid, name, endpoint: opened.endpoint, mailbox, inbox: link, inboxSocket: socket }
}

/** The only frame of a message without content. */
export function headerOf(...message: Parameters<typeof encodeZre>): Uint8Array {
  return encodeZre(...message)[0] as Uint8Array
}
