import t from 'tap'
import { noFiles, treeOf } from '../../../src/deploy/layout/host-files.js'
import { Disk } from '../../../src/deploy/plan/drift.js'
import type { Manifest } from '../../../src/model/manifest.js'

const treeWith = (path: string) => treeOf([[path, { hash: 'h', isProgram: true } as never]])
const files = { common: treeWith('x'), own: noFiles.own }
const file = { Path: 'common/x', Hash: 'h', Executable: true }

t.test('a manifest is compared only in what its machine can report', async t => {
  const table: readonly (readonly [string, Partial<Manifest>, typeof files, string])[] = [
    ['equal', {}, files, ''],
    ['unreadable', { Files: [{ ...file, Hash: '' }] }, files, 'unreadable'],
    ['another mode', { Files: [{ ...file, Executable: false }] }, files, 'edited'],
    ['Windows has no modes', { Directory: 'C:\\d', Files: [{ ...file, Executable: false }] }, files, ''],
    ['common is not loaded', { LoadsCommon: false, Files: [] }, files, ''],
    ['a committed name like one of rsync', { Files: [] }, { ...files, common: treeWith('.x.aB3dEf') }, ''],
  ]
  for (const [title, fields, commit, expected] of table) {
    const disk = new Disk({
      Directory: '/d',
      Host: 'a',
      LoadsCommon: true,
      Revision: 'r',
      Files: [file],
      ...fields,
    } as Manifest)
    t.equal(
      disk
        .drift(commit, commit)
        .map(({ kind }) => kind)
        .join(),
      expected,
      title,
    )
  }
})
