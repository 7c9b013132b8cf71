// node:net in a program file. Its connections run between the programs of a run.

import { placeOf } from '../net/net-process.ts'
import { NetServer } from '../net/server.ts'
import { NetSocket, type SocketOptions } from '../net/socket.ts'
import { type Machine, REPLACE } from './process-interface.ts'

/** The members that replace those of the real module. */
export function netOf(machine: Machine): object {
  class Socket extends NetSocket {
    constructor(options?: SocketOptions) {
      super(machine, options)
    }
  }

  class Server extends NetServer {
    constructor(...args: unknown[]) {
      super(machine, (options) => new Socket(options), args)
    }
  }

  function connect(...args: unknown[]): Socket {
    const options: SocketOptions = placeOf(args)
    const socket = new Socket(options)
    if (options.timeout) socket.setTimeout(options.timeout)
    return socket.connect(...args)
  }

  const CallableSocket = callable(machine, Socket)
  return {
    Socket: CallableSocket,
    Stream: CallableSocket,
    Server: callable(machine, Server),
    connect,
    createConnection: connect,
    createServer: (...args: unknown[]) => new Server(...args),
  }
}

/** Node.js lets a program call these classes without `new`. */
function callable(machine: Machine, Class: new (...args: never[]) => object): object {
  return new Proxy(Class, {
    apply(_, self: unknown, args: never[]) {
      if (self instanceof Class)
        machine.refuse(`extends ${Class.name} of node:net without the keyword class`, REPLACE)
      return new Class(...args)
    },
  })
}
