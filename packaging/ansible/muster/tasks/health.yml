# Autopilot removes a dead server and then calls the rest healthy, so this also requires a failure tolerance. Without a
# token that may read the state, the readiness of each restarted server has to do.
- name: Wait until this server is ready and all servers are healthy
  ansible.builtin.shell: |
    deadline=$(($(date +%s) + {{ muster_health_timeout | int }}))
    {{ muster_cli }} ready -wait={{ muster_health_timeout | int }}s || exit
    {% if muster_declared.store.etcd.endpoints is not defined %}
    while state=$(muster operator autopilot state 2>&1); ! echo "$state" | grep -q 'code: 403'; do
      echo "$state" | grep -q '^Healthy: *true' &&
        echo "$state" | grep -q '^Failure Tolerance: *[{{ muster_tolerance }}-9]' && break
      if [ "$(date +%s)" -ge $deadline ]; then
        echo "$state"
        echo 'The cluster cannot spare a server. Repair the others, or set muster_health_timeout to 0.' >&2
        exit 1
      fi
      sleep 1
    done
    {% endif %}
  vars:
    muster_tolerance: '{{ 1 if muster_declared.bootstrap_expect | default(1) | int >= 3 else 0 }}'
  changed_when: false
