// @requires root ip bash coreutils curl dig etcd openssl
import t from 'tap'
import { runDocument } from './support/shell-document.js'

t.test('every command of docs/clusters.md does what the page says', t => runDocument(t, 'docs/clusters.md'))
