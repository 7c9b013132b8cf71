/**
 * The commands of WebDriver that tests need, over HTTP or over Marionette, which is built into
 * Firefox.
 */

import { once } from 'node:events'
import { connect } from 'node:net'
import { Heard } from './heard.ts'

/** The method and the path below the session, by the name that Marionette has for the command. */
const ROUTES = {
  Navigate: 'POST /url',
  Refresh: 'POST /refresh',
  ExecuteScript: 'POST /execute/sync',
  ElementClick: 'POST /element/ID/click',
  ElementSendKeys: 'POST /element/ID/value',
  GetWindowHandle: 'GET /window',
  NewWindow: 'POST /window/new',
  SwitchToWindow: 'POST /window',
  SetWindowRect: 'POST /window/rect',
  CloseWindow: 'DELETE /window',
}

/**
 * Runs a command in a session. `id` names an element.
 * @returns its value.
 */
export type Session = (
  command: keyof typeof ROUTES,
  parameters?: { readonly id?: string; readonly [name: string]: unknown },
) => Promise<unknown>

/** Begins a session with the driver at a port. */
export async function httpSession(port: number, capabilities: object): Promise<Session> {
  const request = async (method: string, path: string, parameters: object) => {
    const body = method === 'POST' ? JSON.stringify(parameters) : null
    const response = await fetch(`http://127.0.0.1:${port}/session${path}`, { method, body })
    const { value } = await response.json()
    if (!response.ok) throw new Error(`${method} ${path}: ${value.error}: ${value.message}`)
    return value
  }
  const { sessionId } = await request('POST', '', { capabilities: { alwaysMatch: capabilities } })
  return (command, { id = '', ...parameters } = {}) => {
    const [method, path] = ROUTES[command].replace('ID', id).split(' ')
    return request(method, `/${sessionId}${path}`, parameters)
  }
}

/** Begins a session with the Firefox at a port. Each message of Marionette is `LENGTH:JSON`. */
export async function marionetteSession(port: number): Promise<Session> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')

  const messages = new Heard<unknown[]>()
  let unread = Buffer.alloc(0)
  // A command that waits reports the loss of its browser.
  socket.on('error', () => {})
  socket.on('data', (bytes) => {
    unread = Buffer.concat([unread, bytes])
    for (;;) {
      const start = unread.indexOf(':') + 1
      const end = start + Number.parseInt(unread.toString('utf8', 0, start), 10)
      if (start === 0 || unread.length < end) return
      messages.add(JSON.parse(unread.toString('utf8', start, end)))
      unread = unread.subarray(end)
    }
  })

  let sent = 0
  const request = async (command: string, parameters: object = {}) => {
    const number = ++sent
    const text = JSON.stringify([0, number, `WebDriver:${command}`, parameters])
    socket.write(`${Buffer.byteLength(text)}:${text}`)
    const [, , error, result] = await messages.next(command, (message) => message[1] === number)
    if (error) throw new Error(`${command}: ${error.error}: ${error.message}`)
    return 'value' in Object(result) ? result.value : result
  }

  await messages.next('the greeting of Firefox')
  await request('NewSession')
  return request
}
