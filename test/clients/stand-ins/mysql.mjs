// The server of mysql2 itself. Each query has one row with one text.

import { createServer } from 'mysql2'
import { ANSWER } from './answer.mjs'

const UTF8 = 33
const STRING_TYPE = 253
const COLUMN = {
  ...{ catalog: 'def', schema: '', table: '', orgTable: '', name: 'answer', orgName: '' },
  ...{ characterSet: UTF8, columnLength: ANSWER.length, columnType: STRING_TYPE },
  ...{ flags: 0, decimals: 0 },
}
const HANDSHAKE = {
  protocolVersion: 10,
  serverVersion: '8.0.0',
  connectionId: 1,
  statusFlags: 2,
  characterSet: UTF8,
  capabilityFlags: 0xf7df,
}

createServer((connection) => {
  connection.on('error', () => {})
  connection.on('query', () => {
    // Each command numbers its packets from 0, but this server counts on.
    connection.sequenceId = 1
    connection.writeTextResult([{ answer: ANSWER }], [COLUMN])
    connection.sequenceId = 0
  })
  connection.serverHandshake(HANDSHAKE)
}).listen(3306)
