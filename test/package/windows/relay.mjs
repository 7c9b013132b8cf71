// `node.exe relay.mjs PORT ARGUMENTS` runs `node.exe ARGUMENTS` with its input and output on a
// connection to that port of loopback. Under Wine, Node.js fails with EBADF if a standard stream is
// a pipe of Linux. Pipes between two Windows processes work.

import { spawn } from 'node:child_process'
import { connect } from 'node:net'

const [port, ...args] = process.argv.slice(2)
const socket = connect({ host: '127.0.0.1', port: Number(port), allowHalfOpen: true })
const child = spawn(process.execPath, args)
socket.pipe(child.stdin)
child.stdout.pipe(socket, { end: false })
child.stderr.pipe(socket, { end: false })
child.on('close', (code) => socket.end(() => process.exit(code ?? 1)))
