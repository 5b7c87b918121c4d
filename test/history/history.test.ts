import t from 'tap'
import { seed, tellOneStory, usualSeconds as seconds } from './story.js'

t.setTimeout((seconds + 150) * 1000)

t.test(`three servers stay linearizable under ${seconds} s of failures (HISTORY_SEED=${seed})`, t =>
  tellOneStory(t, { seconds }),
)
