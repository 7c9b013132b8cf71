/**
 * `node worker.mjs PORT`: a command for `lyre leader run`, with a child. Both ignore SIGTERM, and
 * are connected to the test for as long as they live.
 */

import { spawn } from 'node:child_process'
import { connect } from 'node:net'

const [, file, port, child] = process.argv
const isChild = child !== undefined
process.on('SIGTERM', () => {})
if (!isChild) spawn(process.execPath, [file, port, 'child'])
const socket = connect(Number(port), '127.0.0.1').resume()
socket.write(`${JSON.stringify({ isChild, ppid: process.ppid, term: process.env.LYRE_TERM })}\n`)
socket.on('close', () => process.exit(1))
