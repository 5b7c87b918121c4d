// Together, these lists have every operation.

/** The steps of the extended suite. They leave out the operations that mostly wait, and those that provoke a race. */
export const quickSteps = `
  add-service m4 web web a.json; add-service m5 db db A.json; allow-service m5 db; edit-service m4 web Web
  move-service m4 web b.json5; set-health m4 web fail; set-health m4 web pass; register m4 web db; reload m4
  deregister m5 db; redeploy m5; rename-file m5 A.json a.json; maint m5 db enable
  declare-key flag inline; put-key m4 pool; delete-key pool
  wrong-command m4 no-token; wrong-operator-command declared-key; init-again m2
  deploy m4 edit; delete-service m4 web
  add-datacenter; maint-remote enable; remove-datacenter
  revoke-join-token; rotate-management-token; enroll m6 web-2 limited; remove m5; put-key m6 pool
  start-lock m4 m6; restore-acl &; discard m5; stop-lock m4 &; stop-lock m6
  remove m1; add-server m7 server1 files-first; discard m1`

const machineSteps = `
  add-service m4 db db a.json; break-file m4 a.json truncated; restart m4; repair-file m4 a.json; inspect m4 db
  full-disk m4; read-only-disk m4
  declare-key flag inline; rename-key flag Flag file; break-keys m2; repair-keys; undeclare-key Flag
  kill m4; reboot m5 power-cut; set-host-name m5 web-1; readdress m4 running; delete-file m4 a.json
  enroll-with-running-name m6 Web-1 named; rename m5 db-2; rename-ephemeral m4 web-2
  enroll-after-error m6 db-1 truncated; power-off m6 clean; reuse-name m6 m7 db-1; power-off m7 clean; remove m7
  enroll m6 web-1 last-release; upgrade m6; power-off m6 power-cut; power-on m6; remove m6; discard m6
  clone m5 m6 db-1; enroll-with-declared-token m7 web-1`

const serverSteps = `
  fill-quota m4 enable; fill-quota m4 disable; full-disk m2; read-only-disk m3
  put-key m4 pool; kill-restore m2 undo; restore; lose-store m1 power-cut; leave-all m3 starts-last
  remove m2; rejoin m2; transfer-leader; restore-first-snapshot; add-datacenter; restart-remote r1; snapshot
  start-lock m4 m5; lose-all-servers same-address; stop-lock m4 &; stop-lock m5; lose-majority m2 return
  remove-datacenter; rotate-key; restart-all servers power-cut; reinstall m2 Server2; rename-server m1 server4
  clone-server m3 m6 server1`

export const fixedLists = { quickSteps, machineSteps, serverSteps }
