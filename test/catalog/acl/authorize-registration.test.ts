import t from 'tap'
import { authorizeRegister, register } from '../../../src/catalog/index.js'
import { callerAllowed } from '../../support/caller.js'
import { openCatalog, uuid } from '../samples.js'

void t.test("the denial of a registration with another node's ID names that node only to its readers", async t => {
  const { catalog } = await openCatalog(t)
  const node = { node: 'vault', id: uuid('1'), address: '192.0.2.1' }
  await catalog.execute(register(node))
  const renameWith =
    (...permissions: readonly string[]) =>
    () => {
      authorizeRegister(callerAllowed('node:write:mine', ...permissions), catalog, { ...node, node: 'mine' })
    }
  t.throws(renameWith('node:read:vault'), { code: 'ACL_DENIED', hint: /vault/ })
  t.throws(renameWith(), { code: 'ACL_DENIED', hint: /^(?!.*vault)/ })
})
