import { consulToken } from './consul.js'

const appToken = '33333333-3333-4333-8333-333333333333'

/**
 * Shell commands that start the cluster of docs/coming-from-consul.md with the command `consul`: a server and a client
 * agent with ACLs, encryption and their own datacenter. `$app` is the client agent's process.
 */
export const consulToMigrate = `
for address in 10 20 31; do ip address add 192.0.2.$address/32 dev lo; done
echo ${consulToken} > consul.token
mkdir consul.d old.d
cat > old.d/consul.hcl <<HCL
datacenter = "fra1"
primary_datacenter = "fra1"
encrypt = "$(consul keygen)"
disable_update_check = true
acl { enabled = true, default_policy = "deny" }
HCL
cat old.d/consul.hcl - > consul.d/consul.hcl <<'HCL'
bind_addr = "192.0.2.31"
client_addr = "192.0.2.31"
retry_join = ["192.0.2.10"]
connect { enabled = true }
HCL
echo 'acl { tokens { master = "${consulToken}", agent = "${consulToken}" } }' > old.d/tokens.hcl
echo 'acl { tokens { agent = "${appToken}" } }' > consul.d/tokens.hcl
echo '{"service": {"name": "web", "port": 80, "token": "${appToken}"}}' > consul.d/web.json
consul agent -config-dir=old.d -server -bootstrap-expect=1 -bind=192.0.2.10 -client=192.0.2.10 -data-dir=old -node=old-1 > old.log 2>&1 &
put() {
  until curl -sf -X PUT -H 'X-Consul-Token: ${consulToken}' -d "$2" http://192.0.2.10:8500/v1/$1; do sleep 0.2; done
}
put kv/app/flag on
put catalog/register '{"Node": "legacy-db", "Address": "192.0.2.7", "Service": {"Service": "postgres", "Port": 5432}}'
put acl/policy '{"Name": "app-1", "Datacenters": ["fra1"],
  "Rules": "node \\"app-1\\" { policy = \\"write\\" } service \\"web\\" { policy = \\"write\\" }"}'
put acl/token '{"SecretID": "${appToken}", "Policies": [{"Name": "app-1"}]}'
put acl/policy '{"Name": "dns", "Rules": "node_prefix \\"\\" { policy = \\"read\\" } service_prefix \\"\\" { policy = \\"read\\" }"}'
put acl/token/00000000-0000-0000-0000-000000000002 '{"Policies": [{"Name": "dns"}]}'
consul agent -config-dir=consul.d -data-dir=consul-data -node=app-1 > consul.log 2>&1 &
app=$!
until consul catalog nodes -http-addr=http://192.0.2.10:8500 -service=web | grep app-1; do sleep 0.2; done
`
