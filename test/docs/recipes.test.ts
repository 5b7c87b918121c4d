// @requires root ip bash coreutils curl dig openssl python3
import t from 'tap'
import { recipesPage } from '../support/documents.js'
import { readText } from '../support/read-text.js'
import { runBlocks, tutorialBlocks } from '../support/shell-document.js'

/** Stands in for systemd: runs the commands of a unit file in the working directory. */
const systemctl = `
unit() { eval "$(sed -n "s/^$2=//p" "$1.service")" >> unit.log 2>&1; }
systemctl() {
  case $2 in
    link) test -f "$4" ;;
    start) unit "$3" ExecStart & unit "$3" ExecStartPost ;;
    stop) unit "$3" ExecStopPost ;;
  esac
}`

const [setup = '', ...recipes] = readText(recipesPage).match(/(?<=^## ).*/gm) ?? []

for (const recipe of recipes)
  t.test(`the recipe "${recipe}" prints the output shown`, t =>
    runBlocks(t, {
      blocks: [setup, recipe].flatMap(heading => tutorialBlocks([recipesPage, heading])),
      before: systemctl,
    }),
  )
