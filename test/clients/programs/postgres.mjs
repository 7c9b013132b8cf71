import postgres from 'postgres'
import { askEachSecond } from './answers.mjs'

const sql = postgres('postgres://ada@server/site')
askEachSecond(async () => (await sql`select answer`)[0].answer)
