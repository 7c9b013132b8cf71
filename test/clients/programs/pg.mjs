import pg from 'pg'
import { askEachSecond } from './answers.mjs'

const pool = new pg.Pool({ host: 'server', user: 'ada' }).on('error', (error) =>
  console.error(error),
)
askEachSecond(async () => (await pool.query('select answer')).rows[0].answer)
